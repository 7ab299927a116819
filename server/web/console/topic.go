package console

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/web/loopback"
	"github.com/millrace-io/millrace/streams"
)

// shardRow is a row in the table of a topic's shards.
type shardRow struct {
	overview.Shard
	Hot    bool
	Lag    int64 // the maximum over all groups
	Owners []shardOwner
}

// shardOwner is the consumer to which a group with EXCLUSIVE has assigned a shard.
type shardOwner struct{ Group, Consumer display.Text }

// ShardRows returns the table of a topic's shards.
func (s *streamPage) ShardRows() []shardRow {
	rows := make([]shardRow, len(s.Topic.Shards))
	for i, shard := range s.Topic.Shards {
		rows[i].Shard = shard
	}
	if hot := s.HotShard(); hot != nil {
		rows[hot.Number].Hot = true
	}
	for i := range s.Groups {
		for _, shard := range s.Groups[i].Shards {
			row := &rows[shard.Number]
			row.Lag = max(row.Lag, shard.Lag)
			if shard.Owner != "" {
				row.Owners = append(row.Owners, shardOwner{s.Groups[i].Name, shard.Owner})
			}
		}
	}
	return rows
}

// Imbalance describes the topic's hot shard, or returns "" if there is none.
func (s *streamPage) Imbalance() string {
	hot := s.HotShard()
	if hot == nil {
		return ""
	}
	text := fmt.Sprintf("Shard %d is hot: it received %d%% of the entries in the last minute.", hot.Number, 100*hot.Added/s.Added)
	if s.Topic.Key != "" {
		text += " Entries with the same value of " + s.Topic.Key.Short() + " go to one shard, so check for a very frequent value."
	}
	return text
}

// completeStream is like stream, but fails if the totals lack a shard.
func (r *request) completeStream(p subject) (*overview.Stream, error) {
	s, err := r.stream(p)
	if err == nil && s.Incomplete() != "" {
		return nil, loopback.Refuse(http.StatusServiceUnavailable, "The topic "+p.Stream.String()+" has "+s.Incomplete()+". Check that each partition has a leader.")
	}
	return s, err
}

// makeTopic creates a topic, with a first group unless group is empty.
func makeTopic(r *request, name, group string) (string, error) {
	shards := r.PostFormValue("shards")
	args := []any{name, "SHARDS", shards}
	if field := r.PostFormValue("field"); field != "" {
		args = append(args, "KEY", field)
	}
	if err := r.do("XQ.TOPIC", args...).Err(); err != nil {
		return "", err
	}
	made := "Created topic " + display.Text(name).String()
	if group == "" {
		return made + ".", nil
	}
	if err := r.do("XGROUP", "CREATE", name, group, "0").Err(); err != nil {
		return "", errors.New("the topic was created, but not its consumer group: " + withoutCode(err))
	}
	return made + " with consumer group " + display.Text(group).String() + ".", nil
}

// withPerShard appends PERSHARD to the options of XQ.SET if a topic requires it.
func withPerShard(options []display.Text) []display.Text {
	if queueopts.FirstPerShard(options) != "" {
		return append(options, "PERSHARD")
	}
	return options
}

// perShard returns the suffix for a limit that a topic applies to each shard.
func perShard(isTopic bool) string {
	if isTopic {
		return " per shard"
	}
	return ""
}

// shardOfEntry returns the state of a topic's group in the shard that has an entry. g must cover all shards.
func shardOfEntry(g *overview.Group, id string) stats.GroupShard {
	var parsed streams.ID
	_, _ = fmt.Sscanf(id, "%d-%d", &parsed.Ms, &parsed.Seq) // the entry exists, so its ID is valid
	return g.Shards[topic.Spec{Shards: len(g.Shards)}.ShardOfID(parsed)]
}
