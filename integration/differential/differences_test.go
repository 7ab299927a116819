package differential

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/resptest"
)

// These rules list all permitted differences between the replies of Millrace and Redis: values that depend on time or randomness, and
// cases where Millrace follows a newer Redis than 7.0, the version under comparison. Each rule states its reason.

// The TTLs and expiry times used in the random commands, in seconds. Only replies close to these values may depend on the clock.
const (
	farTTL       = 500_000
	farDeadline  = 4_000_000_000         // a Unix time; other expiry times are at most seconds later
	lastDeadline = math.MaxInt64 / 1_000 // the latest expiry time that is representable in milliseconds
)

type rule struct {
	why   string
	names string // command names, or "" for all commands
	apply func(args [][]byte, f *resptest.Frame)
}

var rules = []rule{
	{"the clock: what is left of a relative time to live, and when it ends", "ttl pttl expiretime pexpiretime", blankTTL},
	{"the clock: IDs that the server drew", "", blankClockIDs},
	{"the clock: idle times", "xpending", blankIdle},
	{"the clock: seen, active and delivery times", "xinfo", blankXinfoTimes},
	{"the clock: idle times of keys; and Redis shares small numbers, except those made by COPY", "object", blankObject},
	{"chance: which key", "randomkey", blankString},
	{"the order is not defined", freeOrder, sortStrings},
	{"the order of elements that are equal with BY and ALPHA is not defined", "sort_ro", sortEquals},
	{"version and client ID are the server's own", "hello", blankHello},
	{"IDs of clients are the server's own", "client", blankClientID},
	{"the order in which subscriptions end without names is not defined", "unsubscribe punsubscribe sunsubscribe", blankNames},
	{"7.2 changed what the lag is computed from, and knows inactive and active-time; 8.6 what producers are remembered; 8.8 nacked-count", "xinfo", blankNewerXinfo},
	{"Redis' own structures: XTRIM leaves a node without entries when it takes the last ones but not all that were there", "xinfo", blankEmptyNode},
	{"Redis' own structures: the shape of its tree", "xinfo", blankInnerNodes},
	{"since 7.2 naming a consumer creates it; before that, only an entry did", "xinfo xgroup", blankIdleConsumers},
}

// freeOrder lists the commands whose replies have no defined order in Redis.
const freeOrder = "keys scan pubsub hkeys hvals hgetall hscan hrandfield smembers sinter sunion sdiff spop srandmember sscan zscan"

// errorTexts pairs error prefixes of Redis 7.0 with their equivalents in a newer Redis. Each pair compares as equal.
var errorTexts = []struct{ why, old, now string }{
	{"7.4 has another text", "ERR Unbalanced XREAD list", "ERR Unbalanced 'xread"},
	{"since 7.2 a reader whose key has gone runs its command again", "UNBLOCKED the stream key no longer", "NOGROUP No such key"},
	{"the same", "UNBLOCKED the stream key no longer", "WRONGTYPE Operation"},
	{"the same", "NOGROUP the consumer group this client was", "NOGROUP No such key"},
	{"7.4 names + as it does $", "ERR Invalid stream ID specified", "ERR The + ID is meaningless"},
	{"7.2 has another text", "ERR Elements are too large to be stored", "ERR The ID specified in XADD"},
}

// same reports whether a line from Millrace is equivalent to a line from Redis.
func same(ours, theirs string) bool {
	if ours == theirs {
		return true
	}
	for _, e := range errorTexts {
		before, old, found := strings.Cut(theirs, "-"+e.old)
		now, ok := strings.CutPrefix(ours, before+"-"+e.now)
		if found && ok && !strings.Contains(old+now, "\n") {
			return true
		}
	}
	return sameEncoding(ours, theirs)
}

// sameEncoding is like same for OBJECT ENCODING. Since 7.2, small lists and sets are also listpacks. In Redis, a collection that
// shrinks keeps its encoding.
func sameEncoding(ours, theirs string) bool {
	for _, small := range []string{`"listpack"`, `"intset"`} {
		for _, large := range []string{`"quicklist"`, `"hashtable"`, `"skiplist"`} {
			if ours == strings.TrimSuffix(theirs, large)+small {
				return true
			}
		}
	}
	return false
}

// servedMore is like same for the reply to a blocked command. Redis 7.0 checked only the key that woke the client. Since 7.2 the
// command is re-executed: a read returns entries from all its streams, and a pop fails on an earlier key of the wrong type.
func servedMore(ours, theirs string) bool {
	if same(ours, theirs) || strings.HasPrefix(ours[1:], "< -WRONGTYPE") && strings.HasPrefix(theirs[1:], "< [") {
		return true
	}
	before, after := len("A< ["), len("]")
	return len(theirs) > before+after && strings.HasPrefix(ours, theirs[:before]) &&
		strings.Contains(ours[before:], theirs[before:len(theirs)-after])
}

// normalised returns a reply without the parts that may differ.
func normalised(args [][]byte, f *resptest.Frame) *resptest.Frame {
	name := strings.ToLower(string(args[0]))
	for _, r := range rules {
		if r.names == "" || slices.Contains(strings.Fields(r.names), name) {
			r.apply(args, f)
		}
	}
	return f
}

func blankTTL(_ [][]byte, f *resptest.Frame) {
	n, err := strconv.ParseInt(f.Text, 10, 64)
	if f.Kind != ':' || err != nil {
		return
	}
	now := time.Now().Unix()
	for unit, mark := range map[int64]string{1: "<seconds>", 1000: "<milliseconds>"} {
		for _, want := range []int64{farTTL, now + farTTL, farDeadline - now, lastDeadline - now} {
			// An expiry time may be a few seconds after farDeadline, and the command may have run some time ago.
			if d := n - want*unit; max(d, -d) < 120*unit {
				f.Kind, f.Text = '+', mark
			}
		}
	}
}

var clockID = regexp.MustCompile(`^1[6-9]\d{11}-\d+$`)

func blankClockIDs(_ [][]byte, f *resptest.Frame) {
	f.Each(func(e *resptest.Frame) {
		if e.Kind == '$' && clockID.MatchString(e.Text) {
			e.Text = "<id>"
		}
	})
}

func blankIdle(_ [][]byte, f *resptest.Frame) {
	for _, row := range f.List {
		if len(row.List) == 4 && row.List[2].Kind == ':' {
			row.List[2].Text = "<idle>"
		}
	}
}

// blankXinfoTimes blanks time fields by name, and in the rows of pending entries.
func blankXinfoTimes(_ [][]byte, f *resptest.Frame) {
	f.Each(func(m *resptest.Frame) {
		for i := 0; i+1 < len(m.List); i++ {
			v := m.List[i+1]
			switch m.List[i].Text {
			case "idle", "seen-time":
				v.Text = "<time>"
			case "pel", "pending":
				for _, row := range v.List {
					if n := len(row.List); n >= 3 {
						row.List[n-2].Text = "<time>"
					}
				}
			}
		}
	})
}

func blankNewerXinfo(_ [][]byte, f *resptest.Frame) {
	f.Each(func(m *resptest.Frame) {
		for i := 0; i+1 < len(m.List); i++ {
			switch m.List[i].Text {
			case "lag", "entries-read":
				m.List[i+1] = &resptest.Frame{Kind: '+', Text: "<n>"}
			case "inactive", "active-time", "nacked-count",
				"idmp-duration", "idmp-maxsize", "pids-tracked", "iids-tracked", "iids-added", "iids-duplicates":
				m.List = slices.Delete(m.List, i, i+2)
				i--
			}
		}
	})
}

func blankEmptyNode(_ [][]byte, f *resptest.Frame) {
	if f.Word(0) != "length" || f.Word(1) != "0" {
		return
	}
	for i := 2; i+1 < len(f.List); i++ {
		if f.List[i].Text == "radix-tree-keys" || f.List[i].Text == "radix-tree-nodes" {
			f.List[i+1].Text = "<n>"
		}
	}
}

// blankInnerNodes blanks the node count of Redis' radix tree, which depends on the key bytes once there are several keys.
func blankInnerNodes(_ [][]byte, f *resptest.Frame) {
	if f.Word(2) == "radix-tree-keys" && f.Word(3) != "1" && f.Word(4) == "radix-tree-nodes" {
		f.List[5].Text = "<n>"
	}
}

func blankIdleConsumers(args [][]byte, f *resptest.Frame) {
	if len(args) > 1 && strings.EqualFold(string(args[1]), "createconsumer") && f.Kind == ':' {
		f.Text = "<n>"
		return
	}
	f.Each(func(l *resptest.Frame) {
		l.List = slices.DeleteFunc(l.List, func(consumer *resptest.Frame) bool {
			first, n := consumer.Word(0), len(consumer.List)
			for i := 0; i+1 < n && first == "name"; i++ {
				if w := consumer.List[i].Text; (w == "pending" || w == "pel-count") && consumer.List[i+1].Text == "0" {
					return !slices.ContainsFunc(consumer.List, func(e *resptest.Frame) bool { return e.Text == "last-delivered-id" })
				}
			}
			return false
		})
		for i := 0; i+1 < len(l.List); i++ {
			if l.List[i].Text == "consumers" && l.List[i+1].Kind == ':' {
				l.List[i+1].Text = "<n>"
			}
		}
	})
}

// divergences lists the replies of Redis 7.0 after which the two servers diverge for a known reason. The scenario ends at such a
// reply.
var divergences = []struct {
	why  string
	line *regexp.Regexp
}{
	{"docs/moving/differences.md, CLIENT UNBLOCK: in a transaction it runs after the commands on keys, which may have served the waiting client", regexp.MustCompile(unblockedInExec + "$")},
	{"before 7.2 an XREAD that waited was given an empty list when its stream had been emptied at once", regexp.MustCompile(`^[A-Z]< [\[{].*"\w"[,:] \[\]`)},
}

// unblockedInExec is a placeholder for the reply to a CLIENT UNBLOCK that unblocked a client from inside a transaction.
const unblockedInExec = "<unblocked in a transaction>"

func diverged(theirs []string) bool {
	for _, p := range divergences {
		if slices.ContainsFunc(theirs, p.line.MatchString) {
			return true
		}
	}
	return false
}

// has reports whether a word of a command matches.
func (t turn) has(words *regexp.Regexp) bool {
	return slices.ContainsFunc(t.cmds, func(u clientInput) bool {
		return slices.ContainsFunc(u.args, words.Match)
	})
}

// storing matches COPY, the commands that end in STORE, and the option of SORT. If their key held a value of another type, Redis 7.0 does not
// wake the clients blocked on it.
var storing = regexp.MustCompile(`(?i)^(copy|[a-z]*store)$`)

var settingBits = regexp.MustCompile(`(?i)^(setbit|bitfield)$`)

// keptEncoding is like same after a command that sets bits. If it changes none, it is no write in Millrace, but Redis converts the string.
func keptEncoding(ours, theirs string) bool {
	before, isRaw := strings.CutSuffix(theirs, `"raw"`)
	return same(ours, theirs) || isRaw && (ours == before+`"embstr"` || ours == before+`"int"`)
}

func blankObject(args [][]byte, f *resptest.Frame) {
	if len(args) > 1 && f.Kind == ':' {
		f.Text = "<n>"
	}
}

func blankString(_ [][]byte, f *resptest.Frame) {
	if f.Kind == '$' && !f.Null {
		f.Text = "<any>"
	}
}

func sortStrings(args [][]byte, f *resptest.Frame) {
	if len(args) > 1 && strings.EqualFold(string(args[1]), "numsub") {
		return
	}
	f.Each(func(l *resptest.Frame) {
		if !slices.ContainsFunc(l.List, func(e *resptest.Frame) bool { return e.Kind != '$' }) {
			slices.SortFunc(l.List, func(a, b *resptest.Frame) int { return strings.Compare(a.Text, b.Text) })
		}
	})
}

func sortEquals(args [][]byte, f *resptest.Frame) {
	if slices.ContainsFunc(args, func(a []byte) bool { return string(a) == "BY" }) && slices.ContainsFunc(args, func(a []byte) bool { return string(a) == "ALPHA" }) {
		sortStrings(args, f)
	}
}

func blankHello(_ [][]byte, f *resptest.Frame) {
	for i, e := range f.List {
		if e.Text == "version" || e.Text == "id" {
			f.List[i+1].Text = "<" + e.Text + ">"
		}
	}
}

func blankClientID(args [][]byte, f *resptest.Frame) {
	if len(args) == 2 && strings.EqualFold(string(args[1]), "id") && f.Kind == ':' {
		f.Text = "<id>"
	}
}

func blankNames(args [][]byte, f *resptest.Frame) {
	if len(args) == 1 && len(f.List) == 3 && f.List[1].Kind == '$' && !f.List[1].Null {
		f.List[1].Text = "<name>"
	}
}

// sortMatches sorts the messages that one PUBLISH delivers to a client for several patterns, because Redis sends them in hash table
// order.
func sortMatches(messages []*resptest.Frame) {
	same := func(a, b *resptest.Frame) bool {
		return len(a.List) == 4 && len(b.List) == 4 && a.Word(2) == b.Word(2) && a.Word(3) == b.Word(3)
	}
	for i := 0; i < len(messages); {
		j := i + 1
		for j < len(messages) && same(messages[i], messages[j]) {
			j++
		}
		slices.SortFunc(messages[i:j], func(a, b *resptest.Frame) int { return strings.Compare(a.Word(1), b.Word(1)) })
		i = j
	}
}

// A remaining TTL depends on when it is read, so it is blanked, however late the read is.
func TestTimesToLiveAreBlanked(t *testing.T) {
	t.Parallel()
	for _, behind := range []time.Duration{0, time.Millisecond, 2 * time.Second} {
		for _, late := range []time.Duration{0, 30 * time.Second} {
			left := time.UnixMilli(farDeadline*1000).Add(behind).UnixMilli() - time.Now().Add(-late).UnixMilli()
			f := &resptest.Frame{Kind: ':', Text: strconv.FormatInt(left, 10)}
			blankTTL(nil, f)
			if f.Text != "<milliseconds>" {
				t.Errorf("deadline %v after farDeadline, read %v later: %s is compared", behind, late, f.Text)
			}
		}
	}
}
