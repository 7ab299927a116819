package offline

import (
	"fmt"
	"io"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/glob"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/server/backup/merged"
)

// SavedKey is a key in a backup.
type SavedKey struct {
	Database int
	Name     string
	Deadline int64  // expiry time in Unix ms, or 0 for none
	Value    []byte // in DUMP format
	IsStream bool
}

// Saved is the part of a backup that matches a pattern.
type Saved struct {
	Keys      []SavedKey
	Topics    []*merged.Topic
	Unsharded []int // all unsharded databases
}

// ReadSaved passes the unexpired keys and topics of a backup that match the pattern to use, and returns the time of the backup. It reads the
// whole backup first, so use gets nothing of a corrupt one. It omits the keys for which intercept returns true. The key passed to
// intercept, and the topics, are valid only during the calls.
func ReadSaved(from io.Reader, pattern string, intercept func(database int, k *keyspace.Key) (bool, error), use func(Saved) error) (time.Time, error) {
	now := time.Now().UnixMilli()
	var keys []SavedKey
	var topics merged.Collector
	var sharding *keyspace.Sharding
	add := func(db *keyspace.DB, k *keyspace.Key) error {
		if topics.Add(db, k, now) {
			return nil
		}
		taken, err := intercept(db.Index(), k)
		switch {
		case err != nil || taken:
			return err
		case commands.TooLargeToDump(k):
			return fmt.Errorf("stream %.200q is too large to import into a running node: exclude it with --match, or use millrace restore", k.Name())
		}
		keys = append(keys, SavedKey{db.Index(), string(k.Name()), k.Deadline(), k.AppendDump(nil), k.Kind() == keyspace.StreamKind})
		return nil
	}
	content, err := readStates(from, func(state *keyspace.State) (err error) {
		sharding = sharding.Merge(state.Sharding())
		for i := 0; i < state.Databases() && err == nil; i++ {
			state.DB(i).Each(func(k *keyspace.Key) bool {
				if glob.Match(pattern, topic.NameOf(k.Name())) && !k.Expired(now) {
					err = add(state.DB(i), k)
				}
				return err == nil
			})
		}
		return err
	}, func() error { return use(Saved{keys, topics.Topics(), sharding.Unsharded()}) })
	if err != nil {
		return time.Time{}, err
	}
	return content.Moment, nil
}
