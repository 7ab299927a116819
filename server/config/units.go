package config

import (
	"errors"
	"math"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/numeral"
)

var (
	errSize     = errors.New("must be a size: a number with b, k, kb, m, mb, g, gb, t, tb, Ki, Mi, Gi or Ti, such as 1.5gb")
	errSizeFit  = errors.New("is too large")
	errSeconds  = errors.New("must be a duration: a number with ms, s, m, h, d or w, such as 1.5h")
	errFraction = errors.New("must be a whole number of seconds")
)

// unit is a suffix and its factor.
type unit struct {
	suffix string
	factor int64
}

// sizeUnits are as in Redis, where k is 1000 and kb is 1024, and as in Kubernetes.
var sizeUnits = []unit{
	{"kb", 1 << 10}, {"mb", 1 << 20}, {"gb", 1 << 30}, {"tb", 1 << 40},
	{"ki", 1 << 10}, {"mi", 1 << 20}, {"gi", 1 << 30}, {"ti", 1 << 40},
	{"kib", 1 << 10}, {"mib", 1 << 20}, {"gib", 1 << 30}, {"tib", 1 << 40},
	{"k", 1e3}, {"m", 1e6}, {"g", 1e9}, {"t", 1e12}, {"b", 1}, {"", 1},
}

// parseSize parses a number of bytes. It rounds a size such as 1.1gb down to whole bytes.
func parseSize(text string) (int64, error) {
	q, rest, err := cutQuantity(text, sizeUnits, errSize)
	if err != nil {
		return 0, err
	}
	n := new(big.Int).Quo(q.value.Num(), q.value.Denom())
	switch {
	case rest != "", q.factor == 1 && strings.Contains(text, "."), n.Sign() != q.value.Sign():
		return 0, errSize
	case !n.IsInt64():
		return 0, errSizeFit
	}
	return n.Int64(), nil
}

// ParseSize parses a number of bytes as in a setting, such as 1.5gb or 512Mi.
func ParseSize(text string) (int64, error) { return parseSize(text) }

// formatSize formats n in the largest binary unit that divides it evenly.
func formatSize(n int64) string {
	for _, u := range []unit{{"tb", 1 << 40}, {"gb", 1 << 30}, {"mb", 1 << 20}, {"kb", 1 << 10}} {
		if n != 0 && n%u.factor == 0 {
			return strconv.FormatInt(n/u.factor, 10) + u.suffix
		}
	}
	return strconv.FormatInt(n, 10)
}

// timeUnits has factors in milliseconds. A number without a unit is in seconds.
var timeUnits = []unit{{"ms", 1}, {"s", 1e3}, {"m", 60e3}, {"min", 60e3}, {"h", 3600e3}, {"d", 24 * 3600e3}, {"w", 7 * 24 * 3600e3}, {"", 1e3}}

// parseSeconds parses a duration that is a whole number of seconds.
func parseSeconds(text string) (time.Duration, error) {
	d, err := parseMillis(text)
	if err == nil && d%time.Second != 0 {
		return 0, errFraction
	}
	return d, err
}

// parseMillis parses a duration. It may have several parts with descending units, as in 1h30m.
func parseMillis(text string) (time.Duration, error) {
	q, rest, err := cutQuantity(text, timeUnits, errSeconds)
	if err != nil {
		return 0, err
	}
	total := q.value
	for rest != "" {
		previous := q.unit
		q, rest, err = cutQuantity(rest, timeUnits, errSeconds)
		if err != nil || previous.suffix == "" || q.suffix == "" || q.factor >= previous.factor {
			return 0, errSeconds
		}
		total.Add(total, q.value)
	}
	ms := total.Num()
	if !total.IsInt() || !ms.IsInt64() || ms.Int64() > math.MaxInt64/int64(time.Millisecond) {
		return 0, errSeconds
	}
	return time.Duration(ms.Int64()) * time.Millisecond, nil
}

// quantity is a number with a unit.
type quantity struct {
	unit
	value *big.Rat // the number times the unit's factor
}

var quantityPattern = regexp.MustCompile(`^(\d{1,40}(?:\.\d{1,20})?)(?: ?([a-zA-Z]+) ?)?`)

// cutQuantity parses the quantity at the start of text. It returns malformed if there is none.
func cutQuantity(text string, units []unit, malformed error) (q quantity, rest string, err error) {
	m := quantityPattern.FindStringSubmatch(text)
	if m == nil {
		return q, "", malformed
	}
	i := slices.IndexFunc(units, func(u unit) bool { return u.suffix == lower(m[2]) })
	value, ok := new(big.Rat).SetString(m[1])
	if i < 0 || !ok {
		return q, "", malformed
	}
	value.Mul(value, big.NewRat(units[i].factor, 1))
	return quantity{units[i], value}, text[len(m[0]):], numeral.Check(m[1])
}

// portableQuantity matches the sizes and durations that every release can parse.
var portableQuantity = regexp.MustCompile(`(?i)^\d+([kmgt]?b?|ms|s|h)$`)
