package commands_test

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/streams"
)

// do runs a command and returns its reply. Arguments must be valid, except for XQ.SET, whose errors the twin models.
func (tw *queueTwin) do(args ...string) string {
	a := twinArgs(args[1:])
	switch strings.ToUpper(args[0]) {
	case "XADD":
		return a.add(tw)
	case "XLEN":
		return fmt.Sprint(len(tw.peek(a[0]).entries))
	case "XRANGE":
		return tw.entries(a[0])
	case "XPENDING":
		return tw.pending(a[0], a[1], int(a.int(4)))
	case "XDEL":
		return a.del(tw)
	case "XTRIM":
		return a.trim(tw)
	case "XGROUP":
		return a.changeGroup(tw)
	case "XREADGROUP":
		return a.read(tw)
	case "XACK":
		ids, _ := a[2:].ids()
		return tw.ack(a[0], a[1], ids)
	case "XACKDEL":
		ids, _ := a[5:].ids()
		return tw.ackDel(a[0], a[1], a[2], ids)
	case "XCLAIM", "XAUTOCLAIM":
		return a.claim(tw, args[0])
	case "XNACK":
		return tw.nackAny(a[0], a[1], a[2:].nack())
	case "SET":
		delete(tw.keys, a[0])
		tw.others[a[0]] = true
		return "OK"
	case "DEL", "EXISTS":
		return a.find(tw, args[0] == "DEL")
	}
	return a.queue(tw, args[0])
}

// queue runs the commands of work queues.
func (a twinArgs) queue(tw *queueTwin, name string) string {
	switch strings.ToUpper(name) {
	case "XQ.SET":
		if len(a) > 2 && strings.EqualFold(a[1], "GROUP") {
			return tw.setGroup(a[0], a[2], a[3:])
		}
		return tw.setStream(a[0], a[1:])
	case "XQ.INFO":
		return tw.info(a[0], strings.Join(a[1:], ""))
	case "XINFO": // XINFO GROUPS, limited to the fields that the witness reads
		var rows []string
		for _, g := range tw.peek(a[1]).groups {
			rows = append(rows, fmt.Sprintf("[\"name\", %q, \"last-delivered-id\", %q]", g.name, g.last))
		}
		return "[" + strings.Join(rows, ", ") + "]"
	case "XQ.TOUCH":
		ids, _ := a[5:].ids()
		return tw.touch(a[0], a[1], a[2], ids)
	case "XQ.NACK":
		return tw.nackOwn(a[0], a[1], a[2], a[3:].nack())
	case "XQ.REDRIVE":
		start, _ := streams.ParseRangeStart([]byte(a[3]))
		end, _ := streams.ParseRangeEnd([]byte(a[4]))
		return tw.redrive(a[0], a[1], a[2], start, end, int(a[5:].options().number("COUNT", 0, 100)))
	case "XQ.SCHEDULE":
		return a.schedule(tw)
	case "XQ.SCHEDULED":
		start, end := int64(0), int64(math.MaxInt64)
		if a[1] != "-" {
			start = a.int(1)
		}
		if a[2] != "+" {
			end = a.int(2)
		}
		set := a[3:].options()
		return tw.scheduledFrom(a[0], start, end, set["AFTER"], int(set.number("COUNT", 0, 100)))
	case "XQ.CANCEL":
		n := 0
		for _, each := range a[1:] {
			if tw.peek(a[0]).cancel(each) {
				n++
			}
		}
		return fmt.Sprint(n)
	}
	panic("the twin does not know " + name)
}

// twinArgs are the arguments after the name of a command.
type twinArgs []string

func (a twinArgs) int(i int) int64 {
	n, err := strconv.ParseInt(a[i], 10, 64)
	if err != nil {
		panic(err)
	}
	return n
}

// ids returns the IDs at the beginning, and what follows them.
func (a twinArgs) ids() (ids []streams.ID, rest twinArgs) {
	for i, text := range a {
		id, ok := streams.ParseID([]byte(text), 0)
		if !ok {
			return ids, a[i:]
		}
		ids = append(ids, id)
	}
	return ids, nil
}

// options returns the options of any command.
func (a twinArgs) options() twinSettings {
	set, failure := readTwinSettings(a, []twinOption{
		{name: "COUNT", numbers: 1, high: math.MaxInt64}, {name: "CLAIM", numbers: 1, high: math.MaxInt64},
		{name: "BLOCK", numbers: 1, high: math.MaxInt64}, {name: "IDLE", numbers: 1, high: math.MaxInt64},
		{name: "RETRYCOUNT", numbers: 1, high: math.MaxInt64}, {name: "DELAY", numbers: 1, high: math.MaxInt64},
		{name: "NOACK"}, {name: "FORCE"}, {name: "JUSTID"}, {name: "ERROR", texts: 1}, {name: "AFTER", texts: 1},
	})
	if failure != "" {
		panic(failure + " " + strings.Join(a, " "))
	}
	return set
}

func (a twinArgs) add(tw *queueTwin) string {
	if strings.EqualFold(a[1], "IDMP") {
		return tw.add(a[0], a[2]+" "+a[3], a[4], a[5:])
	}
	return tw.add(a[0], "", a[1], a[2:])
}

func (a twinArgs) del(tw *queueTwin) string {
	ids, _ := a[1:].ids()
	n := 0
	for _, id := range ids {
		if tw.peek(a[0]).remove(id) {
			n++
		}
	}
	return fmt.Sprint(n)
}

// trim models XTRIM key MAXLEN n policy.
func (a twinArgs) trim(tw *queueTwin) string {
	s := tw.peek(a[0])
	n := s.trim(a[3], streams.MaxID, func() bool { return int64(len(s.entries)) > a.int(2) })
	if a[3] == "DELREF" {
		s.dropFront(streams.MaxID)
	}
	return fmt.Sprint(n)
}

func (a twinArgs) find(tw *queueTwin, remove bool) string {
	n := 0
	if tw.keys[a[0]] != nil || tw.others[a[0]] {
		n = 1
	}
	if remove {
		delete(tw.keys, a[0])
		delete(tw.others, a[0])
	}
	return fmt.Sprint(n)
}

func (a twinArgs) changeGroup(tw *queueTwin) string {
	s := tw.stream(a[1])
	switch a[0] {
	case "CREATE":
		s.groups[a[2]] = &twinGroup{name: a[2], last: twinID(a[3]), consumers: map[string]int64{}, seen: tw.now}
	case "SETID":
		s.groups[a[2]].last = twinID(a[3])
	case "DELCONSUMER":
		return tw.delConsumer(a[1], a[2], a[3])
	case "DESTROY":
		delete(s.groups, a[2])
		return "1"
	}
	return "OK"
}

func (a twinArgs) read(tw *queueTwin) string {
	n := len(a)
	set := a[3 : n-3].options()
	r := twinRead{key: a[n-2], group: a[1], consumer: a[2], noAck: set["NOACK"] != nil,
		count: int(set.number("COUNT", 0, math.MaxInt64)), claim: set.number("CLAIM", 0, -1)}
	if a[n-1] == ">" {
		return tw.read(r)
	}
	return tw.history(r, twinID(a[n-1]))
}

func (a twinArgs) claim(tw *queueTwin, name string) string {
	c := twinClaim{consumer: a[2], minIdle: a.int(3), at: tw.now, count: -1}
	if strings.EqualFold(name, "XAUTOCLAIM") {
		set := a[5:].options()
		c.justID = set["JUSTID"] != nil
		start, _ := streams.ParseRangeStart([]byte(a[4]))
		return tw.autoClaim(a[0], a[1], c, start, int(set.number("COUNT", 0, 100)))
	}
	ids, rest := a[4:].ids()
	set := rest.options()
	c.ids, c.at, c.count = ids, tw.now-set.number("IDLE", 0, 0), set.number("RETRYCOUNT", 0, -1)
	c.force, c.justID = set["FORCE"] != nil, set["JUSTID"] != nil
	return tw.claim(a[0], a[1], c)
}

// nack reads "mode IDS numids id [id ...]" and the options after it.
func (a twinArgs) nack() twinNack {
	ids, rest := a[3:].ids()
	set := rest.options()
	return twinNack{mode: a[0], ids: ids, count: set.number("RETRYCOUNT", 0, -1), delay: set.number("DELAY", 0, -1),
		force: set["FORCE"] != nil, text: strings.Join(set["ERROR"], "")}
}

// schedule reads "key name [NX] <IN ms | AT unix-ms> [EVERY ms] * field value [field value ...]".
func (a twinArgs) schedule(tw *queueTwin) string {
	c := twinSchedule{name: a[1]}
	i, onlyNew := 2, a[2] == "NX"
	if onlyNew {
		i++
	}
	c.next = a.int(i + 1)
	if a[i] == "IN" {
		c.next += tw.now
	}
	i += 2
	if a[i] == "EVERY" {
		c.every = a.int(i + 1)
		i += 2
	}
	c.fields = a[i+1:]
	return tw.addLater(a[0], c, onlyNew)
}

// referenced reports whether some group has not acknowledged an entry: the condition of ACKED.
func (s *twinStream) referenced(id streams.ID) bool {
	for _, g := range s.groups {
		if g.last.Less(id) || g.find(id) != nil {
			return true
		}
	}
	return false
}

// delete returns the result of XDELEX for one entry.
func (s *twinStream) delete(id streams.ID, policy string) int {
	switch policy {
	case "ACKED":
		if s.referenced(id) {
			return 2
		}
	case "DELREF":
		for _, g := range s.groups {
			if p := g.find(id); p != nil {
				g.remove(p)
			}
		}
	}
	if s.remove(id) {
		return 1
	}
	return -1
}

// trim deletes entries below an ID, oldest first, as long as wants returns true. It returns their number. With DELREF, the caller must
// then call dropFront, which also removes pending entries that were already missing from the stream. It removes them in ID order,
// which determines the order in which blocked entries are released.
func (s *twinStream) trim(policy string, below streams.ID, wants func() bool) (n int) {
	if policy == "DELREF" {
		policy = "KEEPREF"
	}
	for _, e := range slices.Clone(s.entries) {
		if !e.id.Less(below) || !wants() {
			break
		}
		if s.delete(e.id, policy) == 1 {
			n++
		}
	}
	return n
}

// dropFront completes DELREF: it removes the pending entries that are below an ID and before the first stream entry.
func (s *twinStream) dropFront(below streams.ID) {
	if len(s.entries) > 0 && s.entries[0].id.Less(below) {
		below = s.entries[0].id
	}
	for _, g := range s.groups {
		for _, p := range g.byID() {
			if p.id.Less(below) {
				g.remove(p)
			}
		}
	}
}

func (s *twinStream) bytes() (n int64) {
	for i := range s.entries {
		n += s.entries[i].bytes()
	}
	return n
}

// retain enforces MAXLEN, MAXBYTES and MAXAGE. A real server may take up to a second to do so, except for the entries that an XADD
// removes or, with ACKED, an XACK.
func (tw *queueTwin) retain(s *twinStream) {
	policy := "DELREF"
	if s.settings["ACKED"] != nil {
		policy = "ACKED"
		if len(s.groups) == 0 {
			return
		}
	}
	set := s.settings
	aged := streams.ID{Ms: uint64(max(0, tw.now-set.number("MAXAGE", 0, tw.now)))}
	n := s.trim(policy, streams.MaxID, func() bool { return int64(len(s.entries)) > set.number("MAXLEN", 0, math.MaxInt64) })
	n += s.trim(policy, streams.MaxID, func() bool { return s.bytes() > set.number("MAXBYTES", 0, math.MaxInt64) })
	n += s.trim(policy, aged, func() bool { return true })
	if n > 0 && policy == "DELREF" {
		s.dropFront(streams.MaxID)
	}
}

// trimAcked runs after an XACK or a dead-lettering, which may have been the last acknowledgment that these entries needed. Other
// entries are removed by the next XADD, or a second later.
func (tw *queueTwin) trimAcked(s *twinStream, ids ...streams.ID) {
	if s == nil || s.settings["ACKED"] == nil {
		return
	}
	aged := streams.ID{Ms: uint64(max(0, tw.now-s.settings.number("MAXAGE", 0, tw.now)))}
	for _, id := range slices.SortedFunc(slices.Values(ids), streams.ID.Compare) {
		if !s.referenced(id) && (int64(len(s.entries)) > s.settings.number("MAXLEN", 0, math.MaxInt64) || id.Less(aged)) {
			s.remove(id)
		}
	}
}

// full returns the error reply of a stream that accepts no more entries, or "".
func (s *twinStream) full() string {
	switch {
	case int64(len(s.entries)) >= s.settings.number("REFUSE", 0, math.MaxInt64):
		return "-FULL The stream has as many entries as REFUSE allows"
	case s.bytes() >= s.settings.number("REFUSEBYTES", 0, math.MaxInt64):
		return "-FULL The stream has as many bytes as REFUSEBYTES allows"
	}
	return ""
}

// append adds an entry as XADD does with '*', whether the stream is full or not.
func (tw *queueTwin) append(s *twinStream, fields []string) streams.ID {
	id := streams.ID{Ms: uint64(tw.now)}
	if !s.last.Less(id) {
		id, _ = s.last.Next()
	}
	return tw.appendAt(s, id, fields)
}

func (tw *queueTwin) appendAt(s *twinStream, id streams.ID, fields []string) streams.ID {
	s.last = id
	s.entries = append(s.entries, twinEntry{id: id, fields: fields})
	tw.retain(s)
	return id
}

// add models XADD. pair is the producer and the idempotent ID, or "".
func (tw *queueTwin) add(key, pair, id string, fields []string) string {
	if tw.others[key] {
		return twinType
	}
	s := tw.stream(key)
	if old, ok := s.produced[pair]; ok {
		return fmt.Sprintf("%q", old)
	}
	if failure := s.full(); failure != "" {
		return failure
	}
	var added streams.ID
	if id == "*" {
		added = tw.append(s, fields)
	} else {
		added = tw.appendAt(s, twinID(id), fields)
	}
	if pair != "" {
		s.produced[pair] = added
	}
	return fmt.Sprintf("%q", added)
}

// age returns the age of an entry by its ID.
func (tw *queueTwin) age(ms uint64) int64 { return max(0, tw.now-int64(ms)) }

// info models XQ.INFO. Without a name it shows all groups.
func (tw *queueTwin) info(key, name string) string {
	s := tw.keys[key]
	switch {
	case tw.others[key]:
		return twinType
	case s == nil:
		return "-ERR no such key"
	case name != "" && s.groups[name] == nil:
		return "-NOGROUP No such consumer group '" + name + "' for key name '" + key + "'"
	}
	var groups []string
	for _, each := range slices.Sorted(maps.Keys(s.groups)) {
		if name == "" || name == each {
			groups = append(groups, tw.groupInfo(s, s.groups[each]))
		}
	}
	next := int64(0)
	if list := s.schedule(0, 1<<62); len(list) > 0 {
		next = list[0].next
	}
	return fmt.Sprintf(`["length", %d, "bytes", %d, "scheduled", %d, "next-scheduled", %d, "settings", %s, "groups", %s]`,
		len(s.entries), s.bytes(), len(s.scheduled), next, twinTexts(s.settings.args(twinStreamOptions)), twinList(groups))
}

func (tw *queueTwin) groupInfo(s *twinStream, g *twinGroup) string {
	var lag, lagBytes, lagAge, heldBack, oldest int64
	for i := range s.entries {
		if e := &s.entries[i]; g.last.Less(e.id) {
			if lag == 0 {
				lagAge = tw.age(e.id.Ms)
			}
			lag++
			lagBytes += e.bytes()
		}
	}
	for _, p := range g.pel {
		if p.state == held && p.time > tw.now { // once the hold expires, the entry counts as released
			heldBack++
		}
	}
	if len(g.pel) > 0 {
		oldest = tw.age(g.byID()[0].id.Ms)
	}
	return fmt.Sprintf(`["name", %q, "consumers", %d, "settings", %s, "lag", %d, "lag-bytes", %d, "lag-ms", %d, `+
		`"pending", %d, "in-flight", %d, "held", %d, "waiting", %d, "oldest-ms", %d, `+
		`"deliveries", %d, "redeliveries", %d, "acked", %d, "dead", %d]`,
		g.name, len(g.consumers), twinTexts(g.settings.args(twinGroupOptions)), lag, lagBytes, lagAge,
		len(g.pel), g.in(inFlight), heldBack, g.in(waiting), oldest, g.deliveries, g.redeliveries, g.acked, g.dead)
}

// pending models XPENDING over the full range.
func (tw *queueTwin) pending(key, group string, count int) string {
	_, g := tw.group(key, group)
	if g == nil {
		return noTwinGroup(key, group)
	}
	var rows []string
	for _, p := range g.byID() {
		idle := int64(-1)
		if p.state == inFlight {
			idle = p.idle(tw.now)
		}
		if len(rows) < count {
			rows = append(rows, fmt.Sprintf("[%q, %q, %d, %d]", p.id, p.owner, idle, p.count))
		}
	}
	return twinList(rows)
}

// entries models XRANGE over the full range.
func (tw *queueTwin) entries(key string) string {
	var shown []string
	for _, e := range tw.peek(key).entries {
		shown = append(shown, e.String())
	}
	return twinList(shown)
}
