package redisimport

import (
	"fmt"
	"math"
	"slices"

	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/keyspace"
)

// player replays Redis commands on the node, in order.
type player struct {
	node *Loader
	// rejected decides whether an error reply from the node aborts the import. It must be safe for concurrent use.
	rejected func(c command, err error) error
	// onCrossSlot is called for a command whose keys span several partitions of the node. It must be safe for concurrent use.
	onCrossSlot func(c command)
	// repairs reports whether copying the keys of a cross-partition command again is cheaper than emulating the command. If repairs is
	// nil, such commands are always emulated.
	repairs func(keys []keyRef) bool
}

// play replays a command that the node's limits allow. keys are the command's keys.
func (p *player) play(c command, keys []keyRef) error {
	if err := p.node.use(c.database); err != nil {
		return err
	}
	p.node.recordCommand(c, keys)
	if c.name == "RESTORE" {
		return p.restore(c)
	}
	if c.name == "FUNCTION" && c.word(1) == "LOAD" {
		p.node.loaded = append(p.node.loaded, libraryName(string(c.args[len(c.args)-1])))
	}
	c, deadline, err := postponeIn(c)
	if err != nil {
		return fmt.Errorf("key %.200q: %w", keys[0].name, err)
	}
	p.node.postponed.recordDeadline(deadline, c.isOnFields())
	if condition := c.word(3); c.name == "HPEXPIREAT" && p.node.postponed.distant && (condition == "GT" || condition == "LT") {
		return p.expireFieldsIf(c, fieldWindow.original(deadline), condition)
	}
	if p.node.limits.Partitioned && spansSlots(c, keys) && (p.repairs == nil || !p.repairs(keys)) {
		return p.playAcrossSlots(c, keys)
	}
	for _, one := range rewrite(c) {
		if err := p.send(one); err != nil {
			return err
		}
	}
	return nil
}

func (p *player) send(c command) error {
	return p.node.send(c.call(), func(_ any, err error) error {
		if err == nil || c.name == "XIDMPRECORD" { // XIDMPRECORD fails if the same XADD has already trimmed the entry
			return nil
		}
		if p.repairs != nil && hasCode(err, errcode.CrossSlot) {
			p.onCrossSlot(c)
		}
		return p.rejected(c, err)
	})
}

// expireFieldsIf replays HPEXPIREAT with GT or LT, and evaluates the condition against the real expiry times rather than the postponed
// ones. It needs a round trip to the node, so it is used only when postponing may have changed the order of the times.
func (p *player) expireFieldsIf(c command, deadline int64, condition string) error {
	fields := fieldsOf(c)
	current, err := p.node.do(c.as("HPEXPIRETIME", slices.Concat(c.args[1:2], fields)...).call()...).Int64Slice()
	if redisconn.IsReply(err) {
		return p.rejected(c, err)
	}
	for i := 0; i < len(current) && err == nil; i++ {
		has := fieldWindow.original(current[i])
		if has < 0 {
			has = math.MaxInt64
		}
		if condition == "GT" && deadline > has || condition == "LT" && deadline < has {
			err = p.send(c.as(c.name, c.args[1], c.args[2], []byte("FIELDS"), []byte("1"), fields[2+i]))
		}
	}
	return err
}

// restore runs RESTORE through the loader, which converts the payload, postpones its deadlines, and splits a large value.
func (p *player) restore(c command) error {
	k, err := c.restoredKey()
	if err != nil {
		return err
	}
	measure, err := measureKey(&k)
	if err != nil {
		return err
	}
	return p.node.putKey(&k, measure)
}

// spansSlots reports whether a partitioned node may reject a command because of its keys.
func spansSlots(c command, keys []keyRef) bool {
	if len(keys) < 2 || control.NewTable().Named(c.args).Spread != nil {
		return false
	}
	slot := keyspace.Slot(c.args[keys[0].index])
	return slices.ContainsFunc(keys[1:], func(k keyRef) bool { return keyspace.Slot(c.args[k.index]) != slot })
}
