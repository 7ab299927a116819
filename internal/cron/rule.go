package cron

import (
	"errors"
	"fmt"
	"math/bits"
	"slices"
	"strconv"
	"strings"
	"time"

	robfig "github.com/robfig/cron/v3"
)

const (
	maxRule  = 512     // bytes
	star     = 1 << 63 // set by the parser in a field that is *
	allHours = 1<<24 - 1
	sunday   = 1 << time.Sunday
)

// Rule is a parsed rule in a time zone. It is immutable.
type Rule struct {
	minutes, hours, days, months, weekdays uint64 // a bit for each value
	wildcardHour                           bool
	zone                                   *time.Location
}

// Parse parses a rule for a zone of the IANA database. An empty zone is UTC. A rule that matches no
// date is an error.
func Parse(rule, zone string) (*Rule, error) {
	r, err := parseFields(rule)
	if err != nil {
		return nil, fmt.Errorf("invalid cron rule %.80q: %w", rule, err)
	}
	if _, ok := r.nextOnWall(0); !ok {
		return nil, fmt.Errorf("cron rule %.80q never fires: check its day and month", rule)
	}
	r.zone, err = loadZone(zone)
	if err != nil {
		return nil, err
	}
	return r, nil
}

func parseFields(rule string) (*Rule, error) {
	fields := strings.Fields(rule)
	rule = strings.Join(fields, " ")
	descriptor := strings.HasPrefix(rule, "@")
	if descriptor {
		rule = strings.ToLower(rule) // like the names of months and days
	}
	switch {
	case len(rule) > maxRule:
		return nil, fmt.Errorf("it exceeds %d bytes", maxRule)
	case strings.Contains(rule, "="):
		return nil, errors.New("give the time zone separately, not in the rule")
	case strings.HasPrefix(rule, "@every"):
		return nil, errors.New("@every is not supported: schedule an interval instead")
	case !descriptor && len(fields) != 5:
		return nil, fmt.Errorf("expected 5 fields (minute, hour, day of month, month, day of week), found %d", len(fields))
	case !descriptor && startsAtSeven(fields[4]):
		return nil, errors.New("a range or step in the day of week cannot start at 7: start it at 0 or sun for Sunday")
	case !descriptor:
		fields[4] = withSundayAsZero(fields[4])
		rule = strings.Join(fields, " ")
	}
	parsed, err := robfig.ParseStandard(rule)
	if err != nil && descriptor {
		return nil, errors.New("unknown shorthand: use @hourly, @daily, @weekly, @monthly or @yearly, with nothing after it")
	}
	if err != nil {
		cause, _, _ := strings.Cut(err.Error(), ": strconv.")
		return nil, errors.New(strings.Replace(cause, "failed to parse int from", "unknown value", 1))
	}
	s := parsed.(*robfig.SpecSchedule) // only @every has another type
	return &Rule{
		minutes: s.Minute &^ star, hours: s.Hour &^ star, days: s.Dom, months: s.Month, weekdays: s.Dow,
		wildcardHour: s.Hour&allHours == allHours || !descriptor && fields[1][0] == '*',
	}, nil
}

// startsAtSeven reports whether a day-of-week field has an item such as 7/2, which could mean either
// Sunday alone or 0/2.
func startsAtSeven(field string) bool {
	return slices.ContainsFunc(strings.Split(field, ","), func(item string) bool {
		return item != "7-7" && (strings.HasPrefix(item, "7/") || strings.HasPrefix(item, "7-"))
	})
}

// withSundayAsZero rewrites a day-of-week field for the parser, whose week ends with Saturday.
func withSundayAsZero(field string) string {
	items := strings.Split(field, ",")
	for i, item := range items {
		days, step, stepped := strings.Cut(item, "/")
		first, last, _ := strings.Cut(days, "-")
		if item == "7" || item == "7-7" {
			items[i] = "0"
			continue
		}
		if last != "7" && !strings.EqualFold(last, "sun") {
			continue
		}
		if !stepped {
			step = "1"
		}
		untilSaturday := first + "-6/" + step
		parsed, err := robfig.NewParser(robfig.Dow).Parse(untilSaturday)
		if err != nil {
			continue // the error for the whole rule quotes the original text
		}
		set := parsed.(*robfig.SpecSchedule).Dow &^ star
		if last != "7" && set&sunday != 0 {
			continue // sun-sun
		}
		items[i] = untilSaturday
		if n, _ := strconv.Atoi(step); bits.Len64(set)-1+n == 7 {
			items[i] += ",0"
		}
	}
	return strings.Join(items, ",")
}
