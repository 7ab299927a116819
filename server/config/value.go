package config

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/machine"
)

// parse sets the value in c from the text of a file, a variable or a flag. On error, c is unchanged. The error text is meant to follow
// the name of the setting.
func (s *Setting) parse(c *Config, text string) error {
	switch to := s.field(c).(type) {
	case *string:
		return s.parseText(to, text)
	case *bool:
		return parseBool(to, text)
	case *int:
		n, err := s.parseInt(text)
		return assign(to, int(n), err)
	case *int64:
		if s.Type == Int {
			n, err := s.parseInt(text)
			return assign(to, n, err)
		}
		n, err := s.parseSize(text)
		return assign(to, n, errors.Join(err, s.inRange(n, err, formatSize)))
	case *time.Duration:
		if s.Type == Millis {
			d, err := parseMillis(text)
			return assign(to, d, errors.Join(err, s.inRange(d.Milliseconds(), err, formatMillis)))
		}
		d, err := parseSeconds(text)
		return assign(to, d, errors.Join(err, s.inRange(int64(d/time.Second), err, formatSeconds)))
	case *KeyspaceEvents:
		return to.parse(text)
	case *Percentiles:
		return to.parse(text)
	case *BufferLimits:
		return to.parse(text)
	case numberOrAuto:
		return to.parse(s, text)
	}
	panic(fmt.Sprintf("setting %s has a field of type %T", s.Name, s.field(c)))
}

// format returns the value as text that parse accepts.
func (s *Setting) format(c *Config) string {
	switch from := s.field(c).(type) {
	case *string:
		return *from
	case *bool:
		return yesNo(*from)
	case *int:
		return strconv.Itoa(*from)
	case *int64:
		if s.Type == Int {
			return strconv.FormatInt(*from, 10)
		}
		if s.OfMaxMemory && *from < 0 {
			return strconv.FormatInt(-*from, 10) + "%"
		}
		return formatSize(*from)
	case *time.Duration:
		if s.Type == Millis {
			return formatMillis(from.Milliseconds())
		}
		return formatSeconds(int64(*from / time.Second))
	case *KeyspaceEvents:
		return string(*from)
	case *Percentiles:
		return string(*from)
	case *BufferLimits:
		return from.String()
	case numberOrAuto:
		return from.String()
	}
	panic(fmt.Sprintf("setting %s has a field of type %T", s.Name, s.field(c)))
}

func assign[T any](to *T, value T, err error) error {
	if err == nil {
		*to = value
	}
	return err
}

func (s *Setting) parseText(to *string, text string) error {
	if s.Type == Enum {
		i := slices.IndexFunc(s.Values, func(v string) bool { return strings.EqualFold(v, text) })
		if i < 0 {
			return fmt.Errorf("must be one of %s", strings.Join(s.Values, ", "))
		}
		text = s.Values[i]
	} else if s.check != nil {
		if err := s.check(text); err != nil {
			return err
		}
	}
	if s.portable != nil {
		text = s.portable(text)
	}
	*to = text
	return nil
}

func parseBool(to *bool, text string) error {
	switch strings.ToLower(text) {
	case "yes", "true", "on", "1":
		*to = true
	case "no", "false", "off", "0":
		*to = false
	default:
		return errors.New("must be yes or no")
	}
	return nil
}

func (s *Setting) parseInt(text string) (int64, error) {
	text = strings.TrimSuffix(text, s.unit)
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, errors.New("must be a whole number")
	}
	return n, s.inRange(n, nil, func(n int64) string { return strconv.FormatInt(n, 10) })
}

// parseSize parses a number of bytes, or a percentage if the setting allows one.
func (s *Setting) parseSize(text string) (int64, error) {
	digits, percent := strings.CutSuffix(text, "%")
	if !percent || !s.Share && !s.OfMaxMemory {
		return parseSize(text)
	}
	n, err := strconv.Atoi(digits)
	if err != nil || n < 1 || n > 100 {
		return 0, errors.New("must be from 1% to 100%")
	}
	if s.OfMaxMemory {
		return -int64(n), nil
	}
	memory := machine.Memory()
	if memory == 0 {
		return 0, errors.New("cannot be a percentage, because the system does not report its total memory: specify a size")
	}
	return memory / 100 * int64(n), nil
}

// inRange checks n against the bounds. It returns nil if parsing n has already failed.
func (s *Setting) inRange(n int64, failed error, format func(int64) string) error {
	if failed != nil || n >= s.Min && n <= s.Max {
		return nil
	}
	if n < s.Min {
		return fmt.Errorf("must be at least %s", format(s.Min))
	}
	return fmt.Errorf("must be at most %s", format(s.Max))
}

func formatSeconds(n int64) string { return strconv.FormatInt(n, 10) + "s" }

// formatMillis formats n in the largest unit that divides it evenly.
func formatMillis(n int64) string {
	for _, u := range []unit{{"h", 3600e3}, {"m", 60e3}, {"s", 1e3}} {
		if n%u.factor == 0 && (n != 0 || u.suffix == "s") {
			return strconv.FormatInt(n/u.factor, 10) + u.suffix
		}
	}
	return strconv.FormatInt(n, 10) + "ms"
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}
