package moving

import (
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/control"
)

// player runs the commands of a Redis on the node, in their order.
type player struct {
	to       *Loader
	database int
	inMulti  bool
	queued   []played // since MULTI
	hooks
}

// played is a command with the database that it is for.
type played struct {
	database int
	args     [][]byte
}

func (p played) name() string { return strings.ToUpper(string(p.args[0])) }

// keys returns the keys of a command that Millrace has.
func (p played) keys() (keys []dbKey) {
	known, err := control.NewTable().Find(p.args)
	if err != nil {
		return nil
	}
	for _, k := range new(commands.Keys).Of(known, p.args) {
		keys = append(keys, dbKey{p.database, string(p.args[k.Index])})
	}
	return keys
}

// size is about how many bytes the command has.
func (p played) size() (n int) {
	for _, arg := range p.args {
		n += len(arg) + 16
	}
	return n
}

// play takes the next command. The commands of a transaction wait for its EXEC: a Redis may have crashed before it.
func (p *player) play(args [][]byte) error {
	next := played{p.database, args}
	switch next.name() {
	case "SELECT":
		database, err := strconv.Atoi(string(args[len(args)-1]))
		p.database = database
		return err
	case "PING", "REPLCONF", "PUBLISH", "SPUBLISH": // a message is for present subscribers
		return nil
	case "MULTI":
		p.inMulti, p.queued = true, nil
		return nil
	case "EXEC":
		p.inMulti = false
		return p.transaction()
	}
	if p.command != nil {
		p.command(next)
	}
	later(args)
	if p.inMulti {
		p.queued = append(p.queued, next)
		return nil
	}
	return p.run(next)
}

func (p *player) run(c played) error {
	if isForbidden(control.NewTable(), c.args) {
		if err := p.to.wait(); err != nil { // refused is called in the order of the commands, by one goroutine at a time
			return err
		}
		return p.refused(c, errNoDataCommand)
	}
	if err := p.to.use(c.database); err != nil {
		return err
	}
	p.to.postponed.note(c)
	then := func(_ any, err error) error {
		if err != nil {
			return p.refused(c, err)
		}
		return nil
	}
	return p.to.send(command{c.size(), then}, string(c.args[0]), toAny(c.args[1:])...)
}

// transaction runs the queued commands one by one: their keys may be in several partitions, and a refused command would take all others
// with it. No program uses the node yet, so nobody sees a part.
func (p *player) transaction() error {
	for _, c := range p.queued {
		if err := p.run(c); err != nil {
			return err
		}
	}
	p.queued = nil
	return nil
}
