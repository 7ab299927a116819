package admin

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/queueopts"
)

// GroupSettings lists the options of a group in the order of the help text.
var GroupSettings = queueopts.Group.WithLast(
	"MAXINFLIGHT", "RATE", "KEYRATE", "EXPIRE", "EXCLUSIVE", "FILTER", "CONSUMERIDLE", "GROUPIDLE", "PERSHARD")

// Settings is a change of settings.
type Settings struct {
	Set      []display.Text // options of XQ.SET, without PERSHARD; a value of DEADLETTER may be empty
	Unset    []display.Text
	PerShard bool
}

// Add adds the values of a flag, which begin at an index among those of the option. That of a
// switch is true or false. The flags of one option must be added in a row.
func (s *Settings) Add(o *queueopts.Option, index int, values []display.Text) {
	token, n := display.Text(o.Token), len(o.Arguments())
	_, begun := queueopts.Get(s.Set, token)
	switch {
	case o == queueopts.PerShard:
		s.PerShard = values[0] == "true"
	case n == 0 && values[0] == "true":
		s.Set = append(s.Set, token)
	case n == 0:
		s.Unset = append(s.Unset, token)
	default:
		if index == 0 || !begun {
			s.Set = append(append(s.Set, token), make([]display.Text, n)...)
		}
		copy(s.Set[len(s.Set)-n+index:], values)
	}
}

// IsEmpty reports whether nothing is changed.
func (s *Settings) IsEmpty() bool { return len(s.Set)+len(s.Unset) == 0 }

// clone returns a copy that applyTo can complete without changing s.
func (s *Settings) clone() Settings { return Settings{slices.Clone(s.Set), s.Unset, s.PerShard} }

// applyTo returns the settings after the change. It completes DEADLETTER from the old ones.
func (s *Settings) applyTo(stream string, old []display.Text) (next []display.Text, _ error) {
	for _, option := range queueopts.Split(s.Set) {
		if option[0] != "DEADLETTER" {
			continue
		}
		was, _ := queueopts.Get(old, "DEADLETTER")
		was = append(was, "", display.Text(queueopts.DeadLetterName(stream)))
		option[1], option[2] = cmp.Or(option[1], was[0]), cmp.Or(option[2], was[1])
		if option[1] == "" {
			return nil, errors.New("--dead-letter needs --max-attempts")
		}
	}
	for _, option := range queueopts.Split(old) {
		if _, replaced := queueopts.Get(s.Set, option[0]); !replaced && !slices.Contains(s.Unset, option[0]) {
			next = append(next, option...)
		}
	}
	return append(next, s.Set...), nil
}

// alter sends a change for a stream, or with GROUP and its name for a group.
func (a *Admin) alter(ctx context.Context, s Settings, target ...string) error {
	return withFlagNames(a.sendChange(ctx, s, target...))
}

// sendChange is like alter, but an error reply keeps the names of XQ.SET.
func (a *Admin) sendChange(ctx context.Context, s Settings, target ...string) error {
	if s.IsEmpty() {
		return nil
	}
	return a.Do(ctx, redisconn.Args(s.command(target...))...).Err()
}

// command returns the XQ.ALTER for a target, which is as in alter.
func (s *Settings) command(target ...string) []string {
	words := slices.Clone(s.Set)
	if s.PerShard {
		words = append(words, "PERSHARD")
	}
	if len(s.Unset) > 0 {
		words = append(append(words, "UNSET"), s.Unset...)
	}
	command := append([]string{"XQ.ALTER"}, target...)
	for _, word := range words {
		command = append(command, string(word))
	}
	return command
}

func explainDeadLetterKey(err error, stream string, settings []display.Text) error {
	if values, ok := queueopts.Get(settings, "DEADLETTER"); ok {
		return redisconn.ExplainDeadLetterKey(err, stream, string(values[1]), "write")
	}
	return err
}

func flagOf(token string) string {
	if o := queueopts.All.Find(token); o != nil {
		return "--" + o.Values[0].Flag
	}
	return token
}

// addSettings adds a row for each setting, under the name of its flag.
func (t *table) addSettings(settings []display.Text) {
	for _, option := range queueopts.Split(settings) {
		o := queueopts.Describe(option[0])
		texts := make([]string, len(o.Values))
		for i, value := range option[1:] {
			texts[i] = formatSetting(o.Values[i].Kind, value)
		}
		if o.Separator != "" {
			texts = []string{strings.Join(texts, strings.ReplaceAll(o.Separator, ",", " to "))}
		}
		texts[0] = cmp.Or(texts[0], "yes")
		for i, text := range texts {
			t.add(cmp.Or(o.Values[i].Flag, option[0].String()), text)
		}
	}
}

func formatSetting(kind queueopts.Kind, value display.Text) string {
	switch n, _ := strconv.ParseInt(string(value), 10, 64); kind {
	case queueopts.Millis:
		return formatMillis(n)
	case queueopts.Bytes:
		return display.Bytes(n)
	}
	return value.String()
}
