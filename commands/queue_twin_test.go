package commands_test

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/streams"
)

// queueTwin is a reference model of work queues. It implements the documented behavior with plain slices and maps, independently of
// the server's data structures. Its replies are in the format of commandstest.Render.
type queueTwin struct {
	now    int64 // the time of the log entry that runs the command
	term   int64 // when the current leader's term began
	jitter func(id streams.ID, count int64) int64
	keys   map[string]*twinStream
	others map[string]bool // keys that hold a type other than stream
}

type twinStream struct {
	key       string
	entries   []twinEntry
	last      streams.ID
	groups    map[string]*twinGroup
	settings  twinSettings
	scheduled []twinSchedule
	produced  map[string]streams.ID // by producer and idempotent ID
}

type twinEntry struct {
	id     streams.ID
	fields []string
}

type twinGroup struct {
	name      string
	last      streams.ID
	consumers map[string]int64 // when each was last seen
	seen      int64            // when any consumer was last seen
	settings  twinSettings
	pel       []*twinPending // in the order in which the entries entered their states

	deliveries, redeliveries, acked, dead int64
}

// The states of a pending entry.
const (
	inFlight = "in flight"
	released = "released"
	held     = "held"
	waiting  = "waiting"
)

type twinPending struct {
	id    streams.ID
	state string
	owner string // "" if it is not in flight
	time  int64  // delivery time if in flight; end of the hold if held
	count int64
	value []string // the ORDERBY value; nil if the entry is unordered
}

func newQueueTwin(now int64, jitter func(id streams.ID, count int64) int64) *queueTwin {
	return &queueTwin{now: now, jitter: jitter, keys: map[string]*twinStream{}, others: map[string]bool{}}
}

func twinID(text string) streams.ID {
	id, ok := streams.ParseID([]byte(text), 0)
	if !ok {
		panic("not an ID: " + text)
	}
	return id
}

// stream returns the stream at key, creating it if needed.
func (tw *queueTwin) stream(key string) *twinStream {
	if tw.keys[key] == nil {
		tw.keys[key] = &twinStream{key: key, groups: map[string]*twinGroup{}, produced: map[string]streams.ID{}}
	}
	return tw.keys[key]
}

// peek returns the stream at key, or a temporary empty stream.
func (tw *queueTwin) peek(key string) *twinStream {
	if s := tw.keys[key]; s != nil {
		return s
	}
	return &twinStream{}
}

func (tw *queueTwin) group(key, name string) (*twinStream, *twinGroup) {
	if s := tw.keys[key]; s != nil {
		return s, s.groups[name]
	}
	return nil, nil
}

// find returns the entry with that ID, or nil.
func (s *twinStream) find(id streams.ID) *twinEntry {
	for i := range s.entries {
		if s.entries[i].id == id {
			return &s.entries[i]
		}
	}
	return nil
}

func (s *twinStream) remove(id streams.ID) bool {
	n := len(s.entries)
	s.entries = slices.DeleteFunc(s.entries, func(e twinEntry) bool { return e.id == id })
	return len(s.entries) < n
}

func (e *twinEntry) bytes() (n int64) {
	for _, text := range e.fields {
		n += int64(len(text))
	}
	return n
}

// valueOf returns the entry's value of ORDERBY, or nil if it has none.
func (g *twinGroup) valueOf(e *twinEntry) []string {
	for i := 0; i < len(e.fields); i += 2 {
		if field := g.settings["ORDERBY"]; field != nil && e.fields[i] == field[0] {
			return e.fields[i+1 : i+2]
		}
	}
	return nil
}

// find returns the pending entry with that ID, or nil.
func (g *twinGroup) find(id streams.ID) *twinPending {
	for _, p := range g.pel {
		if p.id == id {
			return p
		}
	}
	return nil
}

func (g *twinGroup) byID() []*twinPending {
	return slices.SortedFunc(slices.Values(g.pel), func(a, b *twinPending) int { return a.id.Compare(b.id) })
}

func (g *twinGroup) in(state string) (n int64) {
	for _, p := range g.pel {
		if p.state == state {
			n++
		}
	}
	return n
}

// valueInUse reports whether an unblocked pending entry has the given ORDERBY value.
func (g *twinGroup) valueInUse(value []string) bool {
	return value != nil && slices.ContainsFunc(g.pel, func(p *twinPending) bool {
		return p.state != waiting && p.value != nil && p.value[0] == value[0]
	})
}

// put moves a pending entry to a new state, after the entries that are already in that state.
func (g *twinGroup) put(p *twinPending, state, owner string, time int64) {
	g.pel = append(slices.DeleteFunc(g.pel, func(other *twinPending) bool { return other.id == p.id }), p)
	p.state, p.owner, p.time = state, owner, time
}

// remove removes an entry from the PEL, and releases the next entry with the same ORDERBY value.
func (g *twinGroup) remove(p *twinPending) {
	g.pel = slices.DeleteFunc(g.pel, func(other *twinPending) bool { return other == p })
	for _, next := range g.byID() {
		if next.state == waiting && !g.valueInUse(next.value) {
			g.put(next, released, "", 0)
		}
	}
}

// enter adds an entry to the PEL. The entry is blocked if its ORDERBY value is in use.
func (g *twinGroup) enter(e *twinEntry) *twinPending {
	p := &twinPending{id: e.id, value: g.valueOf(e)}
	state := released
	if g.valueInUse(p.value) {
		state = waiting
	}
	g.put(p, state, "", 0)
	return p
}

// deliver delivers a pending entry to a consumer.
func (g *twinGroup) deliver(p *twinPending, consumer string, at int64) {
	g.deliveries++
	if p.count > 0 {
		g.redeliveries++
	}
	if p.count != math.MaxInt64 {
		p.count++
	}
	g.put(p, inFlight, consumer, at)
}

// idle returns the idle time in the replies of XREADGROUP CLAIM.
func (p *twinPending) idle(now int64) int64 {
	if p.state != inFlight {
		return now
	}
	return max(0, now-p.time)
}

// see updates a consumer's seen-time.
func (tw *queueTwin) see(g *twinGroup, consumer string) {
	g.consumers[consumer], g.seen = tw.now, tw.now
}

// byTime sorts stably by time.
func byTime(list []*twinPending) []*twinPending {
	slices.SortStableFunc(list, func(a, b *twinPending) int { return cmp.Compare(a.time, b.time) })
	return list
}

func twinList(items []string) string { return "[" + strings.Join(items, ", ") + "]" }

func twinTexts(texts []string) string {
	var items []string
	for _, text := range texts {
		items = append(items, fmt.Sprintf("%q", text))
	}
	return twinList(items)
}

func (e *twinEntry) String() string { return fmt.Sprintf(`["%s", %s]`, e.id, twinTexts(e.fields)) }

func noTwinGroup(key, group string) string {
	return fmt.Sprintf("-NOGROUP No such key '%s' or consumer group '%s'", key, group)
}

// twinSettings are the options of an XQ.SET with their values.
type twinSettings map[string][]string

// twinOption describes an option's values: numbers in the range from low to high, followed by strings.
type twinOption struct {
	name           string
	numbers, texts int
	low, high      int64
}

var twinGroupOptions = []twinOption{
	{name: "ACKWAIT", numbers: 1, low: 100, high: 2592000000},
	{name: "BACKOFF", numbers: 2, high: 2592000000},
	{name: "DEADLETTER", numbers: 1, texts: 1, low: 1, high: 1000000},
	{name: "ORDERBY", texts: 1},
	{name: "MAXINFLIGHT", numbers: 1, low: 1, high: 1000000000},
	{name: "CONSUMERIDLE", numbers: 1, low: 60000, high: math.MaxInt64},
	{name: "GROUPIDLE", numbers: 1, low: 60000, high: math.MaxInt64},
}

var twinStreamOptions = []twinOption{
	{name: "MAXLEN", numbers: 1, high: math.MaxInt64},
	{name: "MAXBYTES", numbers: 1, high: math.MaxInt64},
	{name: "MAXAGE", numbers: 1, high: math.MaxInt64},
	{name: "ACKED"},
	{name: "REFUSE", numbers: 1, low: 1, high: math.MaxInt64},
	{name: "REFUSEBYTES", numbers: 1, low: 1, high: math.MaxInt64},
}

const (
	twinSyntax  = "-ERR syntax error"
	twinInteger = "-ERR value is not an integer or out of range"
	twinType    = "-WRONGTYPE Operation against a key holding the wrong kind of value"
	twinSlots   = "-CROSSSLOT Keys in request don't hash to the same slot"
)

// readTwinSettings returns the settings, or an error reply.
func readTwinSettings(args []string, options []twinOption) (set twinSettings, failure string) {
	set = twinSettings{}
	for len(args) > 0 {
		name := strings.ToUpper(args[0])
		i := slices.IndexFunc(options, func(o twinOption) bool { return o.name == name })
		if i < 0 || set[name] != nil || len(args) <= options[i].numbers+options[i].texts {
			return nil, twinSyntax
		}
		o := options[i]
		n := 1 + o.numbers + o.texts
		for _, text := range args[1 : 1+o.numbers] {
			if v, err := strconv.ParseInt(text, 10, 64); (err != nil || v < o.low || v > o.high) && failure == "" {
				failure = fmt.Sprintf("%s: %s is from %d to %d, not '%s'", twinInteger, name, o.low, o.high, text)
				if o.high == math.MaxInt64 {
					failure = fmt.Sprintf("%s: %s is %d or more, not '%s'", twinInteger, name, o.low, text)
				}
			}
		}
		set[name], args = append([]string{}, args[1:n]...), args[n:]
	}
	return set, failure
}

// number returns the i-th number of an option, or missing if the option is not set.
func (set twinSettings) number(name string, i int, missing int64) int64 {
	if set[name] == nil {
		return missing
	}
	n, _ := strconv.ParseInt(set[name][i], 10, 64)
	return n
}

// args returns the settings as XQ.SET arguments.
func (set twinSettings) args(options []twinOption) (args []string) {
	for _, o := range options {
		if set[o.name] != nil {
			args = append(append(args, o.name), set[o.name]...)
		}
	}
	return args
}

// twinSlot returns the part of a key that determines its slot.
func twinSlot(key string) string {
	if _, tail, ok := strings.Cut(key, "{"); ok {
		if tag, _, ok := strings.Cut(tail, "}"); ok && tag != "" {
			return tag
		}
	}
	return key
}

// twinCrossSlotError is the error for a dead-letter stream in another slot. The twin's keys have a hash tag only at their start.
func twinCrossSlotError(key, deadKey string) string {
	tag, _, _ := strings.Cut(strings.TrimPrefix(key, "{"), "}")
	name := strings.Replace(deadKey, tag, "{"+tag+"}", 1)
	if !strings.HasPrefix(deadKey, tag) {
		name = "{" + tag + "}." + deadKey
	}
	return twinSlots + ": the dead-letter stream needs the hash tag of its queue, for example '" + name + "'"
}

// setGroup models XQ.SET for a group.
func (tw *queueTwin) setGroup(key, name string, args []string) string {
	set, failure := readTwinSettings(args, twinGroupOptions)
	if failure != "" {
		return failure
	}
	if set["GROUPIDLE"] != nil && set.number("GROUPIDLE", 0, 0) <= set.number("ACKWAIT", 0, 0) {
		return fmt.Sprintf("%s: GROUPIDLE is longer than ACKWAIT, not '%s'", twinInteger, set["GROUPIDLE"][0])
	}
	if set["ACKWAIT"] == nil && (set["BACKOFF"] != nil || set["DEADLETTER"] != nil || set["ORDERBY"] != nil || set["MAXINFLIGHT"] != nil) {
		return "-ERR BACKOFF, DEADLETTER, ORDERBY and MAXINFLIGHT need ACKWAIT"
	}
	if dead := set["DEADLETTER"]; dead != nil && dead[1] == key {
		return "-ERR A stream can't be its own dead-letter stream"
	} else if dead != nil && twinSlot(dead[1]) != twinSlot(key) {
		return twinCrossSlotError(key, dead[1])
	}
	s, g := tw.group(key, name)
	switch {
	case tw.others[key]:
		return twinType
	case s == nil:
		return "-ERR no such key"
	case g == nil:
		return "-NOGROUP No such consumer group '" + name + "' for key name '" + key + "'"
	}
	if !slices.Equal(set.args(twinGroupOptions), g.settings.args(twinGroupOptions)) {
		g.seen = tw.now // the GROUPIDLE timer starts when the setting changes
	}
	g.change(set)
	return "OK"
}

// change applies new settings to the group. When ORDERBY changes, blocked entries are released and pending entries lose their ordering
// value, so ordering applies only to later deliveries.
func (g *twinGroup) change(set twinSettings) {
	if !slices.Equal(g.settings["ORDERBY"], set["ORDERBY"]) {
		for _, p := range g.byID() {
			p.value = nil
			if p.state == waiting {
				g.put(p, released, "", 0)
			}
		}
	}
	g.settings = set
}

// setStream models XQ.SET for a stream.
func (tw *queueTwin) setStream(key string, args []string) string {
	set, failure := readTwinSettings(args, twinStreamOptions)
	switch {
	case failure != "":
		return failure
	case tw.others[key]:
		return twinType
	case set["MAXLEN"] != nil && set.number("MAXLEN", 0, 0) == 0 && set["ACKED"] == nil:
		return "-ERR MAXLEN 0 needs ACKED"
	}
	tw.stream(key).settings = set
	return "OK"
}

// twinSchedule is a scheduled entry.
type twinSchedule struct {
	name        string
	next, every int64 // every is 0 for a one-time entry
	fields      []string
}

// pass advances the clock, and performs the work that becomes due.
func (tw *queueTwin) pass(ms int64) {
	tw.now += ms
	for _, key := range slices.Sorted(maps.Keys(tw.keys)) {
		s := tw.keys[key]
		tw.addScheduled(s)
		for _, name := range slices.Sorted(maps.Keys(s.groups)) {
			tw.dropIdle(s, s.groups[name])
		}
		tw.retain(s) // also removes entries that only a deleted group needed
	}
}

// outage advances the clock without a leader. Idle timers restart under the next leader.
func (tw *queueTwin) outage(ms int64) {
	tw.term = tw.now + ms
	tw.pass(ms)
}

// addScheduled adds the entries that are due, ordered by time and then by name. Missed EVERY intervals collapse into one entry.
func (tw *queueTwin) addScheduled(s *twinStream) {
	for _, c := range s.schedule(0, tw.now) {
		s.cancel(c.name)
		tw.append(s, c.fields)
		if c.every > 0 {
			c.next += ((tw.now-c.next)/c.every + 1) * c.every
			s.scheduled = append(s.scheduled, c)
		}
	}
}

// dropIdle deletes consumers and the group if they were not seen for too long.
func (tw *queueTwin) dropIdle(s *twinStream, g *twinGroup) {
	for name, seen := range g.consumers {
		busy := slices.ContainsFunc(g.pel, func(p *twinPending) bool { return p.owner == name })
		if !busy && tw.now-max(seen, tw.term) >= g.settings.number("CONSUMERIDLE", 0, math.MaxInt64) {
			delete(g.consumers, name)
		}
	}
	if tw.now-max(g.seen, tw.term) >= g.settings.number("GROUPIDLE", 0, math.MaxInt64) {
		delete(s.groups, g.name)
	}
}

// schedule returns the scheduled entries from start to end, by time, then by name.
func (s *twinStream) schedule(start, end int64) (list []twinSchedule) {
	for _, c := range s.scheduled {
		if start <= c.next && c.next <= end {
			list = append(list, c)
		}
	}
	slices.SortFunc(list, func(a, b twinSchedule) int {
		return cmp.Or(cmp.Compare(a.next, b.next), cmp.Compare(a.name, b.name))
	})
	return list
}

func (s *twinStream) cancel(name string) bool {
	n := len(s.scheduled)
	s.scheduled = slices.DeleteFunc(s.scheduled, func(c twinSchedule) bool { return c.name == name })
	return len(s.scheduled) < n
}

// addLater models XQ.SCHEDULE. A full stream rejects only new names, so a retry is safe.
func (tw *queueTwin) addLater(key string, c twinSchedule, onlyNew bool) string {
	if tw.others[key] {
		return twinType
	}
	s := tw.stream(key)
	known := slices.ContainsFunc(s.scheduled, func(old twinSchedule) bool { return old.name == c.name })
	switch {
	case known && onlyNew:
		return "0"
	case !known && s.full() != "":
		return s.full()
	}
	s.cancel(c.name)
	s.scheduled = append(s.scheduled, c)
	if known {
		return "0"
	}
	return "1"
}

// scheduledFrom models XQ.SCHEDULED. after holds the AFTER name, if any.
func (tw *queueTwin) scheduledFrom(key string, start, end int64, after []string, count int) string {
	var shown []string
	var last int64
	for _, c := range tw.peek(key).schedule(start, end) {
		if len(shown) >= count && (after != nil || c.next != last) {
			break
		}
		last = c.next
		if after != nil && c.next == start && c.name <= after[0] {
			continue
		}
		shown = append(shown, fmt.Sprintf("[%q, %d, %d, %s]", c.name, c.next, c.every, twinTexts(c.fields)))
	}
	return twinList(shown)
}
