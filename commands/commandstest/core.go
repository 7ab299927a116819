package commandstest

import (
	"bytes"
	"fmt"
	"log/slog"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/resp/wire"
)

// CoreTime is the clock of a Core at the start of a section, in Unix milliseconds.
const CoreTime = 1_700_000_000_000

// Core is a Target that runs the commands in process, without a server. Besides the replies of a transcript, it checks that each
// command honors the contracts of its Command fields; see coreConn.Do.
type Core struct {
	table   *commands.Table
	machine *commands.Machine
	node    *coreNode
	index   uint64
	now     int64
	packer  *Packer                                  // moves stream entries to simulated disk; nil to keep them in memory
	join    func(*commands.Machine) commands.Cluster // nil for a standalone node
}

// NewCore returns a Core that supports all commands.
func NewCore() *Core { return &Core{table: control.NewTable()} }

// NewPackingCore returns a Core that moves stream entries to and from simulated disk at random after each command.
func NewPackingCore(seed uint64) *Core {
	c := NewCore()
	c.packer = NewPacker(seed)
	return c
}

// NewClusterCore returns a Core whose node is in a cluster. Each section of a transcript gets a new cluster from join.
func NewClusterCore(join func(*commands.Machine) commands.Cluster) *Core {
	c := NewCore()
	c.join = join
	return c
}

// Reset implements Target.
func (c *Core) Reset(p wire.Proto) (Conn, error) {
	c.machine = commands.NewMachine(c.table, 16, slog.New(slog.DiscardHandler))
	c.machine.AtLevel(c.table.Level()) // as in a new data directory
	c.index, c.now, c.node = 0, CoreTime, newCoreNode()
	if c.join != nil {
		c.node.cluster = c.join(c.machine)
	}
	return &coreConn{core: c, session: newCoreSession(p, c.node.users.Initial(), c.node.pubsub)}, nil
}

// Dial implements Target.
func (c *Core) Dial(wire.Proto) (Conn, error) { return nil, ErrNoConnections }

// Old implements Target.
func (c *Core) Old() bool { return false }

// Knows implements Target.
func (c *Core) Knows(name []byte) (bool, error) { return c.table.Lookup(name) != nil, nil }

// Exists implements Target.
func (c *Core) Exists(key []byte) (bool, error) {
	k, expired := c.machine.State().DB(0).Get(key, c.now)
	return k != nil && !expired, nil
}

// SetString implements Target.
func (c *Core) SetString(key, value []byte) error {
	c.begin()
	c.machine.State().Begin(c.index, 0)
	c.machine.State().DB(0).PutString(key, value)
	return nil
}

// Advance implements Target.
func (c *Core) Advance(ms int64) bool {
	c.now += ms
	return true
}

// begin begins the next log entry.
func (c *Core) begin() {
	c.index++
	c.machine.Begin(c.index, c.now)
}

type coreConn struct {
	core    *Core
	session *coreSession
}

// Receive implements Conn. No command waits in a Core.
func (c *coreConn) Receive() ([]byte, error) { return nil, ErrNoConnections }

// Close implements Conn.
func (c *coreConn) Close() error { return nil }

// Do implements Conn. A command that would block gets its null reply immediately. Do also checks that the state keeps its invariants,
// and that it is left unchanged by errors (including those from Check), by reads, and by commands that Quiet reports as no-ops. Such a
// no-op must return the same reply whether it is applied or run as a read. Scripts are exempt, because their changes before an error
// persist, and the script cache records their use.
func (c *coreConn) Do(args [][]byte) ([]byte, error) {
	if err := c.session.open(); err != nil {
		return nil, err
	}
	reply, err := c.run(args)
	if err != nil {
		return nil, err
	}
	if c.core.packer != nil {
		c.core.begin()
		c.core.packer.Stir(c.core.machine)
	}
	return c.session.filterReply(reply), nil
}

func (c *coreConn) run(args [][]byte) ([]byte, error) {
	cmd, err := c.core.table.Find(args)
	if err != nil {
		return wire.AppendError(nil, err.Error()), nil
	}
	if err := c.session.admit(cmd); err != nil {
		return commands.AppendError(nil, err), nil
	}
	if cmd.Serve != nil {
		return c.serve(cmd, args), nil
	}
	if cmd.Prepare != nil {
		if args, err = cmd.Prepare(args, c.core.now); err != nil {
			return commands.AppendError(nil, err), nil
		}
	}
	proto := c.session.Proto()
	r := commands.Request{Command: cmd, Args: args, DBIndex: c.session.DB(), Proto: proto}
	if cmd.Has(commands.UsesFieldsets) {
		r.Note = c.session.fieldsets.Note(args)
	}
	m := c.core.machine
	before := m.State().Hash()
	var read []byte
	asRead := cmd.Class == commands.Read || m.Quiet(r, c.core.now)
	if asRead {
		if read, before, err = c.read(r); err != nil {
			return nil, err
		}
	}
	groups := c.groups(cmd, args)
	// A command deletes the expired keys that it looks up, even if it fails. An error must change nothing else.
	live := m.State().LiveHash(c.core.now)
	c.core.begin()
	reply, wait := m.Apply(r, 0, nil)
	if wait != nil {
		if len(reply) != 0 {
			return nil, fmt.Errorf("waits with a reply: %q", reply)
		}
		reply = wire.AppendNullArray(reply, proto)
	}
	switch {
	case !asRead || bytes.Equal(read, reply) || drawsElements(cmd):
	case cmd.Name != "randomkey":
		return nil, fmt.Errorf("applied it answers %q, read %q", reply, read)
	case !c.isKey(read) || !c.isKey(reply):
		return nil, fmt.Errorf("applied it answers %q, read %q, which are not both keys", reply, read)
	}
	changed := m.State().Hash() != before
	if changed {
		if err := m.State().Check(); err != nil {
			return nil, err
		}
	}
	if changed && reply[0] == '-' && !cmd.Scripts && m.State().LiveHash(c.core.now) != live {
		return nil, fmt.Errorf("%q, but the state has changed", reply)
	}
	if changed && asRead && !cmd.Scripts && (!movesSeenTime(cmd) || c.groups(cmd, args) != groups) {
		return nil, fmt.Errorf("the command should change nothing, but the state has changed")
	}
	return reply, checkAgrees(cmd, args, reply)
}

// read runs a command as a read. It also returns the hash of the state.
func (c *coreConn) read(r commands.Request) (reply []byte, hash uint64, err error) {
	m := c.core.machine
	hash = m.State().Hash()
	reply, wait, err := m.Read(r, c.core.now, false, nil)
	if err == commands.ErrExpired {
		// As in a partition, log the expiry and then retry the read.
		c.core.begin()
		m.ApplyInternal(commands.Request{Args: [][]byte{[]byte("expire")}}, 0)
		hash = m.State().Hash()
		reply, wait, err = m.Read(r, c.core.now, false, nil)
	}
	switch {
	case c.core.packer == nil:
	case err == commands.ErrLong:
		reply, err = m.View().Read(r, c.core.now, nil), nil
	case err == commands.ErrExpired: // the command needs entries from disk, so a server would run it through the log
		reply, wait, err = m.Read(r, c.core.now, true, nil)
	}
	if err != nil {
		return nil, 0, err
	}
	if wait != nil {
		reply = wire.AppendNullArray(reply, r.Proto)
	}
	if m.State().Hash() != hash {
		return nil, 0, fmt.Errorf("a read changed the state")
	}
	return reply, hash, nil
}

// isKey reports whether the reply is the name of a key.
func (c *coreConn) isKey(reply []byte) bool {
	head, rest, _ := bytes.Cut(reply, []byte("\r\n"))
	name, whole := bytes.CutSuffix(rest, []byte("\r\n"))
	k, _ := c.core.machine.State().DB(c.session.DB()).Get(name, c.core.now)
	return len(head) > 0 && head[0] == '$' && whole && k != nil
}

// movesSeenTime reports whether a command updates the time at which a consumer was last seen, even if it does nothing else. That
// changes the state if the command is applied, but not if it runs as a read.
func movesSeenTime(cmd *commands.Command) bool {
	switch cmd.Name {
	case "xreadgroup", "xclaim", "xautoclaim":
		return true
	}
	return false
}

// drawsElements reports whether a read returns random elements, so that its reply differs when it is applied.
func drawsElements(cmd *commands.Command) bool {
	switch cmd.Name {
	case "srandmember", "hrandfield", "zrandmember":
		return true
	}
	return false
}

// groups returns the output of XINFO and XPENDING for the groups of a command's keys,
// without the times of the consumers.
func (c *coreConn) groups(cmd *commands.Command, args [][]byte) string {
	if !movesSeenTime(cmd) {
		return ""
	}
	var keys commands.Keys
	var all []byte
	for _, k := range keys.Of(cmd, args) {
		queries := [][][]byte{
			{[]byte("XINFO"), []byte("GROUPS"), args[k.Index]},
			{[]byte("XPENDING"), args[k.Index], groupOf(args)},
			{[]byte("XPENDING"), args[k.Index], groupOf(args), []byte("-"), []byte("+"), []byte("1000")},
		}
		if c.hasRules(args[k.Index]) {
			queries = queries[1:] // a logged read also skips entries, which an unlogged one leaves to maintenance
		}
		for _, query := range queries {
			r := commands.Request{Args: query, DBIndex: c.session.DB(), Proto: wire.RESP2}
			r.Command, _ = c.core.table.Find(query)
			all, _, _ = c.core.machine.Read(r, c.core.now, false, all)
		}
	}
	return string(all)
}

func (c *coreConn) hasRules(key []byte) bool {
	k, _ := c.core.machine.State().DB(c.session.DB()).Get(key, c.core.now)
	if k == nil {
		return false
	}
	s, _ := k.Stream()
	return s != nil && s.HasRules()
}

// groupOf returns the group that a command names.
func groupOf(args [][]byte) []byte {
	for i, a := range args {
		if i+1 < len(args) && bytes.EqualFold(a, []byte("group")) {
			return args[i+1]
		}
	}
	return args[2]
}

// checkAgrees returns an error if Check reports an error that Run does not return.
func checkAgrees(cmd *commands.Command, args [][]byte, reply []byte) error {
	if cmd.Check == nil {
		return nil
	}
	if err := cmd.Check(args); err != nil {
		if want := commands.AppendError(nil, err); !bytes.Equal(reply, want) {
			return fmt.Errorf("the check says %q, the run %q", want, reply)
		}
	}
	return nil
}

// serve runs a command that concerns the connection or the node. If the reply comes from
// another goroutine, serve waits for it.
func (c *coreConn) serve(cmd *commands.Command, args [][]byte) []byte {
	var later chan []byte
	call := commands.ServeCall{
		Command: cmd, Args: args, Session: c.session, Node: c.core.node, Table: c.core.table,
		Later: func() func([]byte) {
			later = make(chan []byte, 1)
			return func(reply []byte) { later <- reply }
		},
	}
	if err := cmd.Serve(&call); err != nil {
		return commands.AppendError(nil, err)
	}
	if later != nil {
		return <-later
	}
	return call.Out
}
