package admin

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// Setting is a flag for an option of XQ.SET.
type Setting struct {
	Flag, Option string
	// Values has a letter for each value: n for a number, b for bytes, d for a duration, t for text.
	// Two letters have their separator between them.
	Values string
	Usage  string
}

// StreamSettings and GroupSettings list the flags in the order of the help text.
var (
	StreamSettings = []Setting{
		{"max-len", "MAXLEN", "n", "keep at most this `number` of entries"},
		{"max-bytes", "MAXBYTES", "b", "keep entries of at most this `size`"},
		{"max-age", "MAXAGE", "d", "keep entries for this `duration`"},
		{"acked", "ACKED", "", "delete only what all groups have acknowledged"},
		{"refuse", "REFUSE", "n", "reject entries beyond this `number`"},
		{"refuse-bytes", "REFUSEBYTES", "b", "reject entries beyond this `size`"},
		perShard,
	}
	GroupSettings = []Setting{
		{"ack-wait", "ACKWAIT", "d", "redeliver a job after this `duration`; makes the group a work queue"},
		{"backoff", "BACKOFF", "d,d", "first and longest retry delay, as `1s,1m`"},
		{"max-attempts", "DEADLETTER", "n", "dead-letter a job after this `number` of attempts"},
		{"dead-letter", "DEADLETTER", "t", "`stream` for dead letters (default: {stream}.dead)"},
		{"order-by", "ORDERBY", "t", "deliver jobs with the same value in this `field` one at a time"},
		{"batch", "BATCH", "n", "with --order-by, deliver up to this `number` together"},
		{"fair-by", "FAIRBY", "t", "serve the values of this `field` in turn"},
		{"key-limit", "KEYLIMIT", "n", "with --fair-by, `number` of jobs in flight per value"},
		{"priority-by", "PRIORITYBY", "t", "deliver the highest value of this `field` first"},
		{"max-in-flight", "MAXINFLIGHT", "n", "`number` of jobs in flight"},
		{"rate", "RATE", "n/d", "limit deliveries, as `100/s`"},
		{"key-rate", "KEYRATE", "n/d", "limit deliveries per value, as `100/s`"},
		{"expire", "EXPIRE", "d", "dead-letter jobs older than this `duration`"},
		{"exclusive", "EXCLUSIVE", "", "deliver to a single active consumer"},
		{"filter", "FILTER", "t=t", "deliver only entries that match `field=pattern`; can be repeated"},
		{"consumer-idle", "CONSUMERIDLE", "d", "delete a consumer that is idle for this `duration`"},
		{"group-idle", "GROUPIDLE", "d", "delete the group if it is idle for this `duration`"},
		perShard,
	}
	perShard = Setting{"per-shard", "PERSHARD", "", "confirm that the limits of a topic count per shard"}
)

// Settings is a change of settings.
type Settings struct {
	Set      []display.Text // options of XQ.SET, without PERSHARD; a value of DEADLETTER may be empty
	Unset    []display.Text
	PerShard bool
}

// Add adds the values of a flag; that of a switch is true or false. Flags come in the order of their list.
func (s *Settings) Add(flag Setting, values []display.Text) {
	option := display.Text(flag.Option)
	_, repeated := queueopts.Get(s.Set, option)
	switch {
	case flag == perShard:
		s.PerShard = values[0] == "true"
	case flag.Values == "" && values[0] == "true":
		s.Set = append(s.Set, option)
	case flag.Values == "":
		s.Unset = append(s.Unset, option)
	case flag.Flag == "max-attempts":
		s.Set = append(s.Set, option, values[0], "")
	case flag.Flag == "dead-letter" && repeated:
		s.Set[len(s.Set)-1] = values[0]
	case flag.Flag == "dead-letter":
		s.Set = append(s.Set, option, "", values[0])
	default:
		s.Set = append(append(s.Set, option), values...)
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
		was = append(was, "", display.Text(overview.DeadLetterName(display.Text(stream))))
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
func (a *Admin) alter(ctx context.Context, s Settings, target ...any) error {
	if s.IsEmpty() {
		return nil
	}
	words := slices.Clone(s.Set)
	if s.PerShard {
		words = append(words, "PERSHARD")
	}
	if len(s.Unset) > 0 {
		words = append(append(words, "UNSET"), s.Unset...)
	}
	args := append([]any{"XQ.ALTER"}, target...)
	for _, word := range words {
		args = append(args, string(word))
	}
	return withFlagNames(a.Do(ctx, args...).Err())
}

// alterGroup sends a change for a group. next is its settings after the change.
func (a *Admin) alterGroup(ctx context.Context, stream, group string, s Settings, next []display.Text) error {
	if err := a.checkDeadLetterKey(ctx, s); err != nil {
		return err
	}
	return explainDeadLetterKey(a.alter(ctx, s, stream, "GROUP", group), stream, next)
}

func explainDeadLetterKey(err error, stream string, settings []display.Text) error {
	if values, ok := queueopts.Get(settings, "DEADLETTER"); ok {
		return redisconn.ExplainDeadLetterKey(err, stream, string(values[1]), "write")
	}
	return err
}

func settingOf(option string) Setting {
	for _, s := range slices.Concat(StreamSettings, GroupSettings) {
		if s.Option == option {
			return s
		}
	}
	return Setting{}
}

func flagOf(option string) string {
	if s := settingOf(option); s.Flag != "" {
		return "--" + s.Flag
	}
	return option
}

// addSettings adds a row for each setting, under the name of its flag.
func (t *table) addSettings(settings []display.Text) {
	for _, option := range queueopts.Split(settings) {
		s := settingOf(string(option[0]))
		if s.Option == "DEADLETTER" {
			t.add("max-attempts", option[1])
			t.add("dead-letter", option[2])
			continue
		}
		text := ""
		for i, kind := range s.Values {
			value := option[1+i/2]
			switch n, _ := strconv.ParseInt(string(value), 10, 64); kind {
			case 'd':
				text += formatMillis(n)
			case 'b':
				text += display.Bytes(n)
			case 'n', 't':
				text += value.String()
			case ',':
				text += " to "
			default:
				text += string(kind)
			}
		}
		t.add(cmp.Or(s.Flag, option[0].String()), cmp.Or(text, "yes"))
	}
}
