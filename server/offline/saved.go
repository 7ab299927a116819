package offline

import (
	"fmt"
	"io"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/glob"
	"github.com/millrace-io/millrace/internal/state/keyspace"
)

// SavedKey is a key in a backup.
type SavedKey struct {
	Database int
	Name     string
	Deadline int64  // in Unix ms, 0: it has none
	Value    []byte // as DUMP gives it
}

// SavedKeys returns the keys of a backup whose names match the pattern, and the moment of the backup. Keys past their deadline
// are left out. It reads to the end first: a damaged backup has no keys.
func SavedKeys(from io.Reader, pattern string) (keys []SavedKey, moment time.Time, err error) {
	return SavedKeysExcept(from, pattern, func(int, *keyspace.Key) (bool, error) { return false, nil })
}

// SavedKeysExcept is SavedKeys without the keys that take accepts. A key is valid only during that call.
func SavedKeysExcept(from io.Reader, pattern string, take func(database int, k *keyspace.Key) (bool, error)) (keys []SavedKey, moment time.Time, err error) {
	now := time.Now().UnixMilli()
	content, err := readStates(from, func(state *keyspace.State) (err error) {
		for i := range state.Databases() {
			state.DB(i).Each(func(k *keyspace.Key) bool {
				if err != nil || !glob.Match(pattern, k.Name()) || k.Expired(now) {
					return err == nil
				}
				var taken bool
				taken, err = take(i, k)
				switch {
				case err != nil || taken:
				case commands.TooLargeToDump(k):
					err = fmt.Errorf("stream %.200q is too large to be put into a running node: leave it out, or use millrace restore", k.Name())
				default:
					keys = append(keys, SavedKey{i, string(k.Name()), k.Deadline(), k.AppendDump(nil)})
				}
				return err == nil
			})
		}
		return err
	})
	if err != nil {
		return nil, time.Time{}, err
	}
	return keys, content.Moment, nil
}
