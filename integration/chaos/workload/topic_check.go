package workload

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/history"
)

// ShardOf returns the shard of a topic that has assigned an ID.
func ShardOf(id history.ID) int { return int(id.Seq % 1000) }

func lastID(entries []history.Entry) history.ID {
	if len(entries) == 0 {
		return history.ID{}
	}
	return entries[len(entries)-1].ID
}

func (t *Topic) acknowledged() []history.Op {
	return slices.DeleteFunc(slices.Clone(t.adds), func(op history.Op) bool { return op.Outcome != history.OK })
}

// Check compares the clients' replies with the topic's entries, and returns the first violation of each guarantee.
func (t *Topic) Check(c Conn) error {
	reply, err := One(c, "XRANGE", t.Key, "-", "+")
	if err != nil {
		return fmt.Errorf("read the topic: %w", err)
	}
	final, err := entriesOf(reply)
	if err != nil {
		return err
	}
	return t.check(final)
}

func (t *Topic) check(final []history.Entry) error {
	acknowledged := t.acknowledged()
	if len(acknowledged) == 0 {
		return errors.New("the topic has acknowledged no entry")
	}
	errs := []error{checkStored(t.adds, final), checkKeyOrder(acknowledged)}
	for reader, seen := range t.cursors {
		errs = append(errs, checkCursor(reader, seen, final))
	}
	for name, g := range t.groups {
		errs = append(errs, g.checkComplete(name, acknowledged))
	}
	if !t.Jumps {
		errs = append(errs, t.groups[exclusiveGroup].checkOwners(t.AckWait))
	}
	return errors.Join(errs...)
}

// checkStored checks that the topic has each acknowledged entry once, in ascending order, and no rejected one.
func checkStored(adds []history.Op, final []history.Entry) error {
	ids := map[string]history.ID{}
	for i, e := range final {
		if _, twice := ids[e.Payload]; twice || e.ID.Compare(lastID(final[:i])) <= 0 {
			return fmt.Errorf("the topic has %v twice or out of order", e)
		}
		ids[e.Payload] = e.ID
	}
	for _, op := range adds {
		switch id, stored := ids[op.Payload]; {
		case op.Outcome == history.OK && id != op.Entries[0].ID:
			return fmt.Errorf("the topic has lost %v", op.Entries[0])
		case op.Outcome == history.Refused && stored:
			return fmt.Errorf("the topic has %v, which was rejected with %s", id, op.Err)
		}
	}
	return nil
}

// checkKeyOrder checks that the entries with one value of KEY are in one shard, in the order in which each producer sent them.
func checkKeyOrder(acknowledged []history.Op) error {
	type sequence struct {
		producer int
		value    string
	}
	shards, last := map[string]int{}, map[sequence]history.Entry{}
	for _, op := range acknowledged {
		e, s := op.Entries[0], sequence{op.Conn, op.Key}
		if shard, known := shards[op.Key]; known && shard != ShardOf(e.ID) {
			return fmt.Errorf("value %s is in the shards %d and %d", op.Key, shard, ShardOf(e.ID))
		}
		if e.ID.Compare(last[s].ID) <= 0 {
			return fmt.Errorf("value %s: %v has overtaken %v", op.Key, e, last[s])
		}
		shards[op.Key], last[s] = ShardOf(e.ID), e
	}
	return nil
}

// checkCursor checks that a reader has received a prefix of the topic. Drain has ensured that it reaches the last acknowledged entry.
func checkCursor(reader string, seen, final []history.Entry) error {
	for i, e := range seen {
		if i == len(final) || e != final[i] {
			return fmt.Errorf("after %v, %s returned %v instead of %v", lastID(seen[:i]), reader, e, final[i:min(i+1, len(final))])
		}
	}
	return nil
}

func (g *topicGroup) checkComplete(name string, acknowledged []history.Op) error {
	delivered := map[history.Entry]bool{}
	for _, d := range g.deliveries {
		delivered[d.Entry] = true
	}
	for _, op := range acknowledged {
		if e := op.Entries[0]; !delivered[e] || g.acking[e.ID].IsZero() {
			return fmt.Errorf("group %s has not processed %v", name, e)
		}
	}
	return nil
}

// checkOwners checks that two consumers never have jobs of one shard in flight, unless a lease can have expired in between.
func (g *topicGroup) checkOwners(lease time.Duration) error {
	inFlight := func(d topicDelivery, at time.Time) bool {
		return at.Before(g.acking[d.ID]) && at.Sub(d.call) < surely(lease)
	}
	for i, a := range g.deliveries {
		for _, b := range g.deliveries[i+1:] {
			if !inFlight(a, b.back) {
				break
			}
			if a.consumer != b.consumer && ShardOf(a.ID) == ShardOf(b.ID) && inFlight(b, b.back) {
				return fmt.Errorf("two owners of a shard: %s received %v while %s had %v, at %s and %s after its read",
					b.consumer, b.Entry, a.consumer, a.Entry, b.back.Format(time.StampMilli), b.back.Sub(a.call))
			}
		}
	}
	return nil
}
