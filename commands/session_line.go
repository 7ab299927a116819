package commands

import (
	"fmt"
	"strings"

	"github.com/millrace-io/millrace/internal/clients/pubsub"
	"github.com/millrace-io/millrace/internal/clients/tracking"
)

// Kind returns the client type, as used by the TYPE filter.
func (i *ClientInfo) Kind() string {
	if i.Subscriptions.Any() {
		return "pubsub"
	}
	return "normal"
}

// flags returns the flags field of CLIENT LIST, in the same order as Redis.
func (i *ClientInfo) flags() string {
	flags := ""
	for _, f := range []struct {
		on     bool
		letter string
	}{
		{i.Monitor, "O"}, {i.Subscriptions.Any(), "P"}, {i.Queued >= 0, "x"}, {i.Blocked, "b"},
		{i.Tracking.On, "t"}, {i.Tracking.Broken, "R"}, {i.Tracking.BCast, "B"}, {i.Closing, "c"}, {i.Unix, "U"}, {i.ReadOnly, "r"}, {i.NoEvict, "e"}, {i.NoTouch, "T"},
	} {
		if f.on {
			flags += f.letter
		}
	}
	if flags == "" {
		return "N"
	}
	return flags
}

// AppendLine appends the client's line of CLIENT LIST: the fields of Redis 7.4, then those
// that Redis 8 has added.
func (i *ClientInfo) AppendLine(b *strings.Builder, now int64) {
	command := i.Command
	if command == "" {
		command = "NULL"
	}
	events := "r"
	if i.ReplyBytes > 0 {
		events = "rw"
	}
	fmt.Fprintf(b, "id=%d addr=%s laddr=%s fd=%d name=%s age=%d idle=%d flags=%s db=%d sub=%d psub=%d ssub=%d multi=%d watch=%d "+
		"qbuf=%d qbuf-free=%d argv-mem=0 multi-mem=%d rbs=0 rbp=0 obl=%d oll=%d omem=%d tot-mem=%d events=%s cmd=%s user=%s redir=%d resp=%d "+
		"lib-name=%s lib-ver=%s io-thread=0 tot-net-in=%d tot-net-out=%d tot-cmds=%d\n",
		i.ID, i.Addr, i.LocalAddr, i.FD, i.Name, (now-i.Created)/1000, (now-i.LastUsed)/1000, i.flags(), i.DB,
		i.Subscriptions[pubsub.Channel], i.Subscriptions[pubsub.Pattern], i.Subscriptions[pubsub.Shard], i.Queued, i.Watched,
		i.QueryBytes, i.QueryFree, i.QueuedBytes, i.ReplyBytes, i.ReplySlots, i.ReplyBytes, i.Bytes+i.QueryFree, events, command, i.User, Redirection(i.Tracking), i.Proto,
		i.LibName, i.LibVer, i.NetIn, i.NetOut, i.Commands)
}

// Redirection returns the redirect ID that Redis shows: -1 if tracking is off, or 0 if the client receives its own invalidations.
func Redirection(s tracking.Status) int64 {
	if !s.On {
		return -1
	}
	return int64(s.Redirect)
}
