package eventstore

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/messaging"
)

// ErrLayout is wrapped by the permanent error of a Store whose Partitions differ from those with
// which its Topic was first used.
var ErrLayout = errors.New("event store layout mismatch")

// layoutPrefix is followed by the number of partitions in the string at the key Store.Topic.
const layoutPrefix = "eventstore/1 partitions="

func (s *Store) layout() string { return layoutPrefix + strconv.Itoa(s.Partitions) }

// validate returns an error if the fields describe no layout.
func (s *Store) validate() error {
	if s.Partitions < 0 || s.Partitions > MaxPartitions {
		return messaging.Permanent(fmt.Errorf("the event store %q has %d partitions: use 0 to %d",
			s.Topic, s.Partitions, MaxPartitions))
	}
	if s.partitioned() && strings.Contains(s.Topic, "{") {
		return messaging.Permanent(fmt.Errorf("the partitions of the event store %q need their own hash tags: use a name without braces",
			s.Topic))
	}
	return nil
}

// claimLayout stores the layout of a partitioned store unless its key exists, and returns an error
// if the key holds anything else. The first append of an unpartitioned store creates the same key,
// so only one of several first users succeeds (invariant 6).
func (s *Store) claimLayout(ctx context.Context) error {
	found, err := s.compareLayout(ctx)
	if found || err != nil {
		return err
	}
	err = s.Broker.Client().Do(ctx, "SET", s.Topic, s.layout(), "NX").Err()
	if err == nil {
		return nil
	}
	if !errors.Is(err, redis.Nil) && !errcode.Is(err, errcode.WrongType) {
		return s.Broker.Failure(err)
	}
	found, err = s.compareLayout(ctx)
	if !found && err == nil {
		return fmt.Errorf("the key %q was deleted while the event store was being created", s.Topic)
	}
	return err
}

// compareLayout reports whether a partitioned store's key exists, and returns an error if it holds
// another layout.
func (s *Store) compareLayout(ctx context.Context) (found bool, err error) {
	stored, err := s.Broker.Client().Get(ctx, s.Topic).Result()
	switch {
	case errors.Is(err, redis.Nil):
		return false, nil
	case errcode.Is(err, errcode.WrongType):
		return true, s.layoutError("is an unpartitioned store or other data")
	case err != nil:
		return false, s.Broker.Failure(err)
	case stored != s.layout():
		return true, s.layoutError(describeLayout(stored))
	}
	return true, nil
}

// verifyLayout returns an error if the server has another layout. It stores nothing. length is the
// reply of XLEN for one of the Topics.
//
// The name of a partition's topic includes the number of partitions, and only a Store that has
// claimed this layout adds to it. So its entries prove the layout, and the partitions do not depend
// on the node that has the key Topic.
func (s *Store) verifyLayout(ctx context.Context, length *redis.IntCmd) error {
	err := length.Err()
	switch {
	case s.partitioned() && length.Val() > 0:
		return nil
	case s.partitioned():
		_, err := s.compareLayout(ctx)
		return err
	case errcode.Is(err, errcode.WrongType):
		stored := s.Broker.Client().Get(ctx, s.Topic).Val() // empty if the user may not read it
		return s.layoutError(describeLayout(stored))
	case errcode.Is(err, errcode.NoPerm): // reading an aggregate needs no access to the topic
		return nil
	}
	return s.Broker.Failure(err)
}

// checkLayout is like verifyLayout, and asks for the length itself.
func (s *Store) checkLayout(ctx context.Context, topic string) error {
	return s.verifyLayout(ctx, s.Broker.Client().XLen(ctx, topic))
}

// describeLayout describes the string at the key Topic. It does not quote other programs' data.
func describeLayout(stored string) string {
	if count, is := strings.CutPrefix(stored, layoutPrefix); is {
		return "was created with Partitions " + count
	}
	return "is a partitioned store that this program cannot read, or other data"
}

func (s *Store) layoutError(found string) error {
	return messaging.Permanent(fmt.Errorf("%w: the Store has Partitions %d, but %q %s: correct Partitions, or use another Topic",
		ErrLayout, s.Partitions, s.Topic, found))
}
