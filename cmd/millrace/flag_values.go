package main

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/millrace-io/millrace/internal/duration"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/streams"
)

// parsedFlag is a flag whose value a function validates and stores.
type parsedFlag struct {
	kind, initial string
	set           func(text string) error
}

// Set implements pflag.Value.
func (f parsedFlag) Set(text string) error { return f.set(text) }

// String implements pflag.Value.
func (f parsedFlag) String() string { return f.initial }

// Type implements pflag.Value.
func (f parsedFlag) Type() string { return f.kind }

// numberFlag accepts a number within limits. An initial value outside them is not shown.
func numberFlag(to *int, least, most int) pflag.Value {
	f := parsedFlag{kind: "number", set: func(text string) (err error) {
		*to, err = strconv.Atoi(text)
		if err != nil || *to < least || *to > most {
			return fmt.Errorf("must be a whole number from %d to %d, without separators", least, most)
		}
		return nil
	}}
	if *to >= least {
		f.initial = strconv.Itoa(*to)
	}
	return f
}

// lengthFlag accepts a duration of at least a millisecond.
func lengthFlag(to *time.Duration) pflag.Value {
	return parsedFlag{"length", strings.TrimPrefix(to.String(), "0s"), func(text string) (err error) {
		*to, err = parseLength(text)
		return err
	}}
}

func parseLength(text string) (time.Duration, error) {
	d, err := duration.Parse(text)
	if errors.Is(err, duration.ErrSyntax) || (err == nil && d < time.Millisecond) {
		return 0, errors.New("must be a duration of at least 1ms, with a unit, such as 30s, 1.5h or 7d")
	}
	return d, err
}

// parseRate parses a count with its window, such as 100/s or 5/10m. A count alone is per second.
func parseRate(text string) (count int64, window time.Duration, err error) {
	number, per, hasWindow := strings.Cut(text, "/")
	count, err = strconv.ParseInt(strings.TrimSpace(number), 10, 64)
	if err != nil || count < 0 {
		return 0, 0, errors.New("must be a whole number, without separators, and a duration, such as 100/s or 5/10m")
	}
	if !hasWindow {
		return count, time.Second, nil
	}
	per = strings.TrimSpace(per)
	if duration.Unit(per) != 0 {
		per = "1" + per
	}
	window, err = parseLength(per)
	return count, window, err
}

// perSecondFlag accepts a rate that amounts to a whole number per second.
func perSecondFlag(to *int, most int) pflag.Value {
	return parsedFlag{kind: "number", set: func(text string) error {
		count, window, err := parseRate(text)
		if err != nil {
			return err
		}
		rate := float64(count) * float64(time.Second) / float64(window)
		if rate < 1 || rate > float64(most) || rate != math.Trunc(rate) {
			return fmt.Errorf("must be a whole number from 1 to %d per second", most)
		}
		*to = int(rate)
		return nil
	}}
}

func choiceFlag(to *string, choices []string) pflag.Value {
	return parsedFlag{kind: "word", set: func(text string) error {
		*to = strings.ToLower(text)
		if !slices.Contains(choices, *to) {
			return errors.New("must be one of " + strings.Join(choices, ", "))
		}
		return nil
	}}
}

// positionFlag accepts start, end, an entry ID or a time. seq completes the ID of a time.
func positionFlag(to *streams.ID, seq uint64) pflag.Value {
	return parsedFlag{kind: "time", set: func(text string) error {
		id, isID := streams.ParseID([]byte(text), 0)
		at, _, err := parseTimeOrDay(text, time.Now())
		switch {
		case text == "start", text == "0": // as in XGROUP, although it is also a duration
			*to = streams.ID{}
		case text == "end", text == "$":
			*to = streams.MaxID
		case isID && xqreply.IsFullID(text) && !idInSeconds.MatchString(text):
			*to = id
		case err != nil:
			return errors.New(strings.NewReplacer("--at ", "", "a Unix time,", "a day like 2026-12-22 or yesterday, a Unix time,").Replace(err.Error()))
		default:
			*to = streams.ID{Ms: uint64(max(at.UnixMilli(), 0)), Seq: seq}
		}
		return nil
	}}
}

// addLimit adds --limit to a command that lists.
func (c *clientCommand) addLimit() *int {
	limit := 100
	c.own.Flags.Var(numberFlag(&limit, 1, math.MaxInt32), "limit", "list at most this many")
	return &limit
}

// splitPairs converts words of the form name=value to alternating names and values.
func splitPairs(words []string) (fields []string, _ error) {
	for _, word := range words {
		name, value, ok := strings.Cut(word, "=")
		if !ok {
			return nil, usageError{fmt.Errorf("%q must have the form field=value", word)}
		}
		fields = append(fields, name, value)
	}
	return fields, nil
}

// require returns an error unless one of the flags is given.
func (c *clientCommand) require(flags ...string) error {
	if slices.ContainsFunc(flags, c.Flags().Changed) {
		return nil
	}
	return usageError{errors.New("--" + strings.Join(flags, " or --") + " is required")}
}

// exclude returns an error if a flag is given together with one of the others.
func (c *clientCommand) exclude(flag string, others ...string) error {
	if i := slices.IndexFunc(others, c.Flags().Changed); i >= 0 && c.Flags().Changed(flag) {
		return usageError{fmt.Errorf("--%s and --%s cannot be combined", flag, others[i])}
	}
	return nil
}
