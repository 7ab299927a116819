package moving

import (
	"bytes"
	"strconv"

	"github.com/gomodule/redigo/redis"
)

// While commands of a Redis are run here, its keys must not expire: a command that prolongs the life of a key may still be on its
// way. A Redis tells its replicas which keys have expired. So all deadlines are later by the time far until the last command was run.
const far = 1000 * 365 * 24 * 3600 * 1000 // ms

// later makes the deadline in a command later. Commands about fields of hashes stay as they are.
func later(args [][]byte) {
	switch string(bytes.ToUpper(args[0])) {
	case "PEXPIREAT", "PEXPIRE", "PSETEX":
		add(args, 2, far)
	case "EXPIREAT", "EXPIRE", "SETEX":
		add(args, 2, far/1000)
	case "RESTORE":
		if len(args) > 2 && string(args[2]) != "0" {
			add(args, 2, far)
		}
	case "GETEX", "INCREX":
		laterInOptions(args, 2)
	case "SET":
		laterInOptions(args, 3)
	case "MSETEX":
		if keys, err := strconv.ParseUint(string(args[min(1, len(args)-1)]), 10, 30); err == nil {
			laterInOptions(args, 2+2*int(keys))
		}
	}
}

func laterInOptions(args [][]byte, first int) {
	for i := first; i < len(args)-1; i++ {
		switch string(bytes.ToUpper(args[i])) {
		case "PXAT", "PX":
			add(args, i+1, far)
		case "EXAT", "EX":
			add(args, i+1, far/1000)
		}
	}
}

// add adds to a number in args. It leaves alone what is none: the node refuses it.
func add(args [][]byte, i int, by int64) {
	if i >= len(args) {
		return
	}
	if n, err := strconv.ParseInt(string(args[i]), 10, 64); err == nil {
		args[i] = strconv.AppendInt(nil, n+by, 10)
	}
}

// settleAll gives all keys their own deadlines.
func (p *pipeline) settleAll() error {
	databases, err := p.databases()
	for database, size := range databases {
		if size.expiring == 0 || err != nil {
			continue
		}
		if err = p.use(database); err == nil {
			err = p.settle()
		}
	}
	return err
}

// settle does it for the selected database.
func (p *pipeline) settle() error {
	cursor := "0"
	for {
		var names []string
		err := p.ask(func(reply any) (err error) {
			parts, err := redis.Values(reply, nil)
			if err == nil {
				_, err = redis.Scan(parts, &cursor, &names)
			}
			return err
		}, "SCAN", cursor, "COUNT", 10000)
		if err != nil {
			return err
		}
		if err := p.settleKeys(names); err != nil || cursor == "0" {
			return err
		}
	}
}

func (p *pipeline) settleKeys(names []string) error {
	deadlines := make([]int64, len(names))
	for i, name := range names {
		then := func(reply any, err error) error {
			deadlines[i], err = redis.Int64(reply, err)
			return err
		}
		if err := p.send(command{then: then}, "PEXPIRETIME", name); err != nil {
			return err
		}
	}
	if err := p.wait(); err != nil {
		return err
	}
	for i, name := range names {
		if deadlines[i] <= far {
			continue
		}
		if err := p.send(command{}, "PEXPIREAT", name, max(deadlines[i]-far, 1)); err != nil {
			return err
		}
	}
	return nil
}

// ask sends a command, and waits for its reply.
func (p *pipeline) ask(take func(reply any) error, name string, args ...any) error {
	then := func(reply any, err error) error {
		if err != nil {
			return err
		}
		return take(reply)
	}
	if err := p.send(command{then: then}, name, args...); err != nil {
		return err
	}
	return p.wait()
}
