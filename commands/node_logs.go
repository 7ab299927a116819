package commands

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/millrace-io/millrace/internal/clip"
	"github.com/millrace-io/millrace/internal/redact"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/resp/wire"
)

// redacted replaces a secret argument.
var redacted = []byte(redact.Mask)

// SecretsOf returns the indexes of the arguments that may be a secret.
func (c *Command) SecretsOf(args [][]byte, node Node) (secret []int) {
	if c.Secrets != nil {
		secret = c.Secrets(args, node)
	}
	if c.Flags&Admin == 0 {
		return secret
	}
	for i, arg := range args {
		if redact.IsSecret(string(arg)) {
			secret = append(secret, i)
		}
	}
	return secret
}

// MaySeeArguments reports whether the user may see the arguments of another client's command, given in args. For ACL and CONFIG
// commands this requires permission to run ACL LIST or CONFIG GET.
func (u *User) MaySeeArguments(t *Table, args [][]byte) bool {
	switch c := t.Named(args); {
	case c.In("acl"):
		return u.MayCall(t.LookupFull([]byte("acl|list")))
	case c.In("config"):
		return u.MayCall(t.LookupFull([]byte("config|get")))
	}
	return true
}

// WithoutArguments returns the names of the command and the subcommand in args, followed by a mask for the rest.
func WithoutArguments(args [][]byte) [][]byte {
	if len(args) <= 2 {
		return args
	}
	return [][]byte{args[0], args[1], redacted}
}

// SlowLog keeps the slow commands.
type SlowLog interface {
	// Newest returns up to n slow commands, newest first.
	Newest(n int) []SlowCommand
	Len() int
	Reset()
}

// SlowCommand is an entry of SLOWLOG.
type SlowCommand struct {
	ID           uint64
	At           time.Time
	Took         time.Duration
	Args         [][]byte // truncated by SlowArguments
	Client, Name string
}

const (
	maxSlowArguments     = 32
	maxSlowArgumentBytes = 128
)

// SlowArguments returns a copy of a command's arguments for SLOWLOG: truncated in number and length, with secrets redacted.
func SlowArguments(c *Command, args [][]byte, node Node) [][]byte {
	secrets := c.SecretsOf(args, node)
	shown := make([][]byte, 0, min(len(args), maxSlowArguments))
	for i, a := range args {
		if i == maxSlowArguments-1 && len(args) > maxSlowArguments {
			more := strconv.Itoa(len(args) - i)
			return append(shown, []byte("... ("+more+" more arguments)"))
		}
		if slices.Contains(secrets, i) {
			a = redacted
		}
		kept := append([]byte(nil), a[:min(len(a), maxSlowArgumentBytes)]...)
		if more := len(a) - len(kept); more > 0 {
			kept = append(kept, "... ("+strconv.Itoa(more)+" more bytes)"...)
		}
		shown = append(shown, kept)
	}
	return shown
}

// LogLine formats a call for the server log, with secrets redacted.
func LogLine(c *Command, args [][]byte, node Node) string {
	var words []string
	for _, a := range SlowArguments(c, args, node) {
		word := string(a)
		if word == "" || strings.ContainsFunc(word, func(r rune) bool { return r <= ' ' || r == '"' || !unicode.IsPrint(r) }) {
			word = strconv.Quote(word)
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

// Latencies holds a node's latency measurements. It is safe for concurrent use.
type Latencies interface {
	// Monitored reports whether latency monitoring is enabled.
	Monitored() bool
	// Events returns the slow events, by name.
	Events() []LatencyEvent
	// ResetEvents removes the named events, or all events if names is empty, and returns the number removed.
	ResetEvents(names []string) int
	// Histogram returns the latency distribution of a command. It returns false if the command was never called.
	Histogram(*Command) (LatencyHistogram, bool)
}

// LatencyEvent is one kind of slow event.
type LatencyEvent struct {
	Name    string
	Max     int64           // all-time maximum, in ms
	Samples []LatencySample // oldest first, never empty
}

// LatencySample is the maximum latency within one second.
type LatencySample struct{ At, Ms int64 } // At in Unix seconds

// LatencyHistogram is a cumulative distribution.
type LatencyHistogram struct {
	Calls uint64
	Steps []LatencyStep
}

// LatencyStep is a histogram bucket: Count calls had a latency of Most or less.
type LatencyStep struct {
	Most  time.Duration
	Count uint64
}

const (
	// maxACLLog is the default capacity of the log; see SetMaxLen.
	maxACLLog = 128
	// aclLogGroup is the time window in which identical denials are merged into one entry.
	aclLogGroup = time.Minute
	// maxACLLogText is how many bytes of a name the log keeps.
	maxACLLogText = 128
)

// ACLLog is the log of failed logins and denied commands, newest first. The zero value is an empty log. It is safe for concurrent use.
type ACLLog struct {
	// mu guards all fields below.
	mu      sync.Mutex
	nextID  uint64
	denials stats.Denials
	list    []aclEntry
	maxLen  int  // maximum length of list
	bounded bool // maxLen is set; otherwise maxACLLog applies
}

// SetMaxLen sets the maximum number of entries that the log keeps.
func (a *ACLLog) SetMaxLen(entries int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.maxLen, a.bounded = entries, true
	a.list = a.list[:min(len(a.list), entries)]
}

func (a *ACLLog) maxLenLocked() int {
	if a.bounded {
		return a.maxLen
	}
	return maxACLLog
}

// Denied is a denial for the ACL log.
type Denied struct {
	reason, object string
	user           string
	context        DenialContext
	Client         ClientInfo
}

// DenialContext is the context of a denied command, as ACL LOG shows it. It is empty outside transactions and scripts.
type DenialContext string

// InMulti is for a command that was queued or run in a transaction, and InScript for a command that a script called.
const (
	InMulti  DenialContext = "multi"
	InScript DenialContext = "lua"
)

// DeniedLogin returns the denial for a failed login. command is AUTH or HELLO, as the client spelled it.
func DeniedLogin(command, user []byte, client ClientInfo) Denied {
	return Denied{reason: "auth", object: string(command), user: string(user), Client: client}
}

// DeniedCertificate returns the denial for a client certificate that does not name an enabled user.
func DeniedCertificate(user string, client ClientInfo) Denied {
	return Denied{reason: "tls-cert", user: user, Client: client}
}

// Denied returns the denial for the ACL log.
func (d *Denial) Denied(client ClientInfo, context DenialContext) Denied {
	reason, object := d.logged()
	return Denied{reason: reason, object: object, user: d.User, context: context, Client: client}
}

// aclEntry is an entry of the ACL log: what was denied, how often, and when.
type aclEntry struct {
	id                     uint64
	count                  int64
	reason, context        string
	object, user, client   string
	created, lastRefreshed time.Time
}

// isLike reports whether two entries describe the same denial.
func (e *aclEntry) isLike(f *aclEntry) bool {
	return e.reason == f.reason && e.context == f.context && e.object == f.object && e.user == f.user
}

// Note logs a denial.
func (a *ACLLog) Note(what Denied, now time.Time) {
	var line strings.Builder
	what.Client.AppendLine(&line, now.UnixMilli())
	e := aclEntry{
		reason: what.reason, context: string(cmp.Or(what.context, "toplevel")), object: clip.Text(what.object, maxACLLogText), user: clip.Text(what.user, maxACLLogText),
		client: strings.TrimSuffix(line.String(), "\n"), created: now, lastRefreshed: now,
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	*a.counterLocked(e.reason)++
	for i, old := range a.list {
		if old.isLike(&e) && now.Sub(old.lastRefreshed) <= aclLogGroup {
			e.id, e.count, e.created = old.id, old.count+1, old.created
			copy(a.list[1:], a.list[:i])
			a.list[0] = e
			return
		}
	}
	e.id, e.count = a.nextID, 1
	a.nextID++
	maxLen := a.maxLenLocked()
	if maxLen == 0 {
		return
	}
	if len(a.list) < maxLen {
		a.list = append(a.list, aclEntry{})
	}
	copy(a.list[1:], a.list)
	a.list[0] = e
}

func (a *ACLLog) counterLocked(reason string) *uint64 {
	switch reason {
	case "auth":
		return &a.denials.Logins
	case "key":
		return &a.denials.Keys
	case "channel":
		return &a.denials.Channels
	case "tls-cert":
		return &a.denials.Certificates
	}
	return &a.denials.Commands
}

// Denials returns the number of denials since startup or the last ResetDenials.
func (a *ACLLog) Denials() stats.Denials {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.denials
}

// ResetDenials resets the denial counters, for CONFIG RESETSTAT.
func (a *ACLLog) ResetDenials() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.denials = stats.Denials{}
}

// Reset drops all entries, for ACL LOG RESET.
func (a *ACLLog) Reset() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.list = nil
}

// Append appends the newest n entries, as ACL LOG shows them.
func (a *ACLLog) Append(out []byte, p wire.Proto, n int64, now time.Time) []byte {
	a.mu.Lock()
	defer a.mu.Unlock()
	list := a.list[:max(0, min(n, int64(len(a.list))))]
	out = wire.AppendArray(out, len(list))
	for i := range list {
		out = list[i].append(out, p, now)
	}
	return out
}

func (d *aclEntry) append(out []byte, p wire.Proto, now time.Time) []byte {
	out = wire.AppendMap(out, p, 10)
	out = wire.AppendInt(wire.AppendBulkString(out, "count"), d.count)
	for _, pair := range [][2]string{{"reason", d.reason}, {"context", d.context}, {"object", d.object}, {"username", d.user}} {
		out = wire.AppendBulkString(wire.AppendBulkString(out, pair[0]), pair[1])
	}
	age := float64(now.Sub(d.lastRefreshed).Milliseconds()) / 1000
	out = wire.AppendDouble(wire.AppendBulkString(out, "age-seconds"), p, age)
	out = wire.AppendBulkString(wire.AppendBulkString(out, "client-info"), d.client)
	out = wire.AppendInt(wire.AppendBulkString(out, "entry-id"), int64(d.id))
	out = wire.AppendInt(wire.AppendBulkString(out, "timestamp-created"), d.created.UnixMilli())
	return wire.AppendInt(wire.AppendBulkString(out, "timestamp-last-updated"), d.lastRefreshed.UnixMilli())
}
