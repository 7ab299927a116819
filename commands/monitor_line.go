package commands

import (
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/internal/clients/inline"
)

// ErrMonitorReads is the session's reply when a connection in MONITOR mode sends a command
// on keys.
var ErrMonitorReads = errors.New("ERR Replica can't interact with the keyspace")

// Monitored reports whether MONITOR shows the command. As in Redis, scripts are shown despite their SkipMonitor flag.
func (c *Command) Monitored() bool { return c.Flags&(Admin|SkipMonitor) == 0 || c.Scripts }

// AppendMonitorLine appends the MONITOR line for a command: the time, the selected database, the client, and the arguments with
// secrets redacted.
func AppendMonitorLine(out []byte, now time.Time, db int, client string, c *Command, args [][]byte) []byte {
	us := now.UnixMicro()
	out = append(out, '+')
	out = strconv.AppendInt(out, us/1e6, 10)
	out = append(out, '.')
	fraction := strconv.AppendInt(nil, us%1e6+1e6, 10)
	out = append(out, fraction[1:]...)
	out = append(out, " ["...)
	out = strconv.AppendInt(out, int64(db), 10)
	out = append(out, ' ')
	out = append(out, client...)
	out = append(out, ']')
	secrets := c.SecretsOf(args, nil) // node may be nil here, because only commands that MONITOR hides use it
	for i, a := range args {
		out = append(out, ' ')
		if slices.Contains(secrets, i) {
			a = redacted
		}
		out = inline.AppendQuoted(out, a)
	}
	return append(out, '\r', '\n')
}
