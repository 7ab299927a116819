package redisimport

import (
	"slices"
	"strconv"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/keyspace"
)

// playAcrossSlots replays a command whose keys may be in several partitions. If the node rejects it with CROSSSLOT, the command is
// emulated in several steps. No client uses the node yet, so the steps need not be atomic.
func (p *player) playAcrossSlots(c command, keys []keyRef) error {
	err := p.node.do(c.call()...).Err()
	if err == redis.Nil { // as from LMOVE with an empty source
		return nil
	}
	if hasCode(err, errcode.CrossSlot) {
		p.onCrossSlot(c)
		err = p.emulate(c, keys)
	}
	if redisconn.IsReply(err) {
		return p.rejected(c, err)
	}
	return err
}

func (p *player) emulate(c command, keys []keyRef) error {
	switch c.name {
	case "MSET", "MSETNX": // Redis propagates MSETNX only if it has succeeded
		for pair := range slices.Chunk(c.args[1:], 2) {
			if err := p.send(c.as("SET", pair...)); err != nil {
				return err
			}
		}
		return nil
	case "RPOPLPUSH":
		return p.moveElement(c, "RIGHT", "LEFT")
	case "LMOVE":
		return p.moveElement(c, c.word(3), c.word(4))
	case "SMOVE":
		removed, err := p.node.do("SREM", c.args[1], c.args[3]).Bool()
		if err != nil || !removed {
			return err
		}
		return p.send(c.as("SADD", c.args[2], c.args[3]))
	}
	return p.runInOneSlot(c, keys)
}

func (p *player) moveElement(c command, from, to string) error {
	element, err := p.node.do(from[:1]+"POP", c.args[1]).Text()
	if err == redis.Nil {
		return nil
	}
	if err != nil {
		return err
	}
	return p.send(c.as(to[:1]+"PUSH", c.args[2], []byte(element)))
}

// runInOneSlot copies the keys to temporary keys in the slot of the first one, runs the command there, and copies the results back.
func (p *player) runInOneSlot(c command, keys []keyRef) (err error) {
	slot := keyspace.Slot([]byte(keys[0].name))
	local := c
	local.args = slices.Clone(c.args)
	temporary := map[dbKey]dbKey{}
	defer func() {
		for _, k := range temporary {
			if _, failed := p.node.batch(k.database, []call{{"DEL", k.name}}); err == nil {
				err = failed
			}
		}
	}()
	for _, k := range keys {
		if keyspace.Slot([]byte(k.name)) == slot {
			continue
		}
		if _, copied := temporary[k.dbKey]; !copied {
			temporary[k.dbKey] = dbKey{k.database, nameInSlot(keys[0].name+".importing-"+strconv.Itoa(k.index)+"-", slot)}
			if err := p.copyKey(k.dbKey, temporary[k.dbKey]); err != nil {
				return err
			}
		}
		local.args[k.index] = []byte(temporary[k.dbKey].name)
	}
	if _, err := p.run(c.database, local.call()); err != nil {
		return err
	}
	for _, k := range keys {
		if from, copied := temporary[k.dbKey]; copied && k.written {
			if err := p.copyKey(from, k.dbKey); err != nil {
				return err
			}
		}
	}
	return nil
}

// copyKey copies a key on the node. If the source key does not exist, it deletes the destination.
func (p *player) copyKey(from, to dbKey) error {
	replies, err := p.run(from.database, call{"DUMP", from.name}, call{"PEXPIRETIME", from.name})
	if err != nil {
		return err
	}
	write := call{"DEL", to.name}
	if replies[0] != nil {
		write = call{"RESTORE", to.name, max(replies[1].(int64), 0), replies[0], "ABSTTL", "REPLACE"}
	}
	_, err = p.run(to.database, write)
	return err
}

// run runs commands on the node, and returns the first error reply as an error.
func (p *player) run(database int, calls ...call) ([]any, error) {
	replies, err := p.node.batch(database, calls)
	if err != nil {
		return nil, err
	}
	return replies, firstError(replies)
}

func firstError(replies []any) error {
	for _, reply := range replies {
		if err, is := reply.(error); is {
			return err
		}
	}
	return nil
}
