package admin

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/state/queueopts"
)

var (
	optionName = regexp.MustCompile(`\b[A-Z]{4,}\b`)
	// rangeError matches commands.OutOfRange. Its groups are the subject, the limits and the value.
	rangeError = regexp.MustCompile(`out of range: (.+) is (from \d+ to \d+|\d+ or more), not '(\d+)'$`)
	number     = regexp.MustCompile(`\d+`)
)

// withFlagNames replaces the options in an ERR reply with their flags.
func withFlagNames(err error) error {
	if !errcode.Is(err, errcode.Err) {
		return err
	}
	text := strings.TrimPrefix(withUnits(err).Error(), "ERR ")
	return errors.New(optionName.ReplaceAllStringFunc(text, flagOf))
}

// withUnits rewrites a range error in milliseconds with durations that the flag accepts.
func withUnits(err error) error {
	if !errcode.Is(err, errcode.Err) {
		return err
	}
	m := rangeError.FindStringSubmatch(err.Error())
	if m == nil || durationFlagOf(m[1]) == "" {
		return err
	}
	return fmt.Errorf("%s must be %s, not %s", durationFlagOf(m[1]), number.ReplaceAllStringFunc(m[2], withUnit), withUnit(m[3]))
}

// durationFlagOf returns the flag for the subject of a range error, or "" if that is no duration.
func durationFlagOf(subject string) string {
	option, isWindow := strings.CutPrefix(subject, "the window (ms) of ")
	switch {
	case isWindow:
		return "the window of " + flagOf(option)
	case subject == "the pause":
		return "--for"
	case subject == "EVERY":
		return "--every"
	case queueopts.Describe(subject).Values[0].Kind == queueopts.Millis:
		return flagOf(subject)
	}
	return ""
}

// withUnit converts milliseconds to the largest unit that is exact.
func withUnit(millis string) string {
	n, _ := strconv.ParseInt(millis, 10, 64) // the node has parsed or printed it
	for _, unit := range []struct {
		millis int64
		name   string
	}{{86_400_000, "d"}, {3_600_000, "h"}, {60_000, "m"}, {1000, "s"}} {
		if n > 0 && n%unit.millis == 0 {
			return fmt.Sprint(n/unit.millis, unit.name)
		}
	}
	return millis + "ms"
}
