package export

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/state/topic"
)

// settings are the options of XQ.SET and the pauses of a stream and its groups.
type settings struct {
	retention []string
	groups    map[string]topic.GroupSettings
}

func (s settings) isQueue(group string) bool {
	return slices.Contains(s.groups[group].Policy, "ACKWAIT")
}

// settingsOf returns the settings of a plain stream.
func settingsOf(s *keyspace.StreamValue, now int64) settings {
	out := settings{commands.RetentionArgs(s.Retention()), map[string]topic.GroupSettings{}}
	s.EachGroup(func(name string, g *groups.Group) bool {
		out.groups[name] = commands.SettingsOfGroup(g, now)
		return true
	})
	return out
}

func settingsIn(c *topic.Config) settings {
	out := settings{c.Retention, map[string]topic.GroupSettings{}}
	for i, v := range c.Groups {
		out.groups[v.Name] = c.Settings[i]
	}
	return out
}

// loseSettings counts the settings of a stream, for a format that has none.
func (r *Report) loseSettings(database int, key string, s stream, of settings) {
	hasSettings := len(of.retention) > 0
	s.EachGroup(func(name string, g *groups.Group) bool {
		hasSettings = hasSettings || len(of.groups[name].Policy) > 0
		if of.isQueue(name) {
			r.loseQueue(database, key, name)
		}
		if of.groups[name].PausedUntil != 0 {
			r.Losses[lostPauses]++
		}
		r.Losses[lostParked] += g.Parked()
		return true
	})
	if hasSettings {
		r.Losses[lostQueueSettings]++
	}
}

// flatSettings returns the settings with which one stream behaves like all shards of a topic.
func (r *Report) flatSettings(t *flatTopic) settings {
	out := settingsIn(t.Config)
	out.retention = forAllShards(out.retention, t.Config.Shards)
	for _, g := range t.groups {
		flat := g.Settings
		flat.Policy = forAllShards(flat.Policy, t.Config.Shards)
		renamed := useOwnSlot(flat.Policy, t.Name)
		if commands.CheckXQSet(setCommand([]byte(t.Name), []byte(g.Name), commands.ArgsOf(flat.Policy))) != nil {
			flat.Policy = nil // no other key can have the hash tag of a name such as a}b
			r.loseQueue(t.Database, t.Name, g.Name)
		} else if renamed {
			r.Losses[lostDeadLetterNames]++
		}
		out.groups[g.Name] = flat
	}
	return out
}

// forAllShards returns a copy of the options in which the limits for one shard are multiplied.
func forAllShards(words []string, shards int) []string {
	words = slices.Clone(words)
	for _, option := range queueopts.Split(words) {
		o := queueopts.Describe(option[0])
		if !o.PerShard && o.Token != "MAXLEN" && o.Token != "MAXBYTES" {
			continue
		}
		n, _ := strconv.ParseInt(option[1], 10, 64) // a node has formatted it
		option[1] = fmt.Sprint(min(n, o.Values[0].Max/int64(shards)) * int64(shards))
	}
	return words
}

// useOwnSlot replaces a dead-letter topic in another hash slot, which a plain stream cannot use.
func useOwnSlot(policy []string, key string) (renamed bool) {
	for _, option := range queueopts.Split(policy) {
		if option[0] == "DEADLETTER" && keyspace.Slot([]byte(option[2])) != keyspace.Slot([]byte(key)) {
			option[2] = queueopts.DeadLetterName(key)
			return true
		}
	}
	return false
}

// setCommand returns the XQ.SET for a group, or for the stream if group is nil.
func setCommand(key, group []byte, options [][]byte) [][]byte {
	command := [][]byte{[]byte("XQ.SET"), key}
	if group != nil {
		command = append(command, []byte("GROUP"), group)
	}
	return append(command, options...)
}
