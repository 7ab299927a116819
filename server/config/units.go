package config

import (
	"errors"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/duration"
	"github.com/millrace-io/millrace/internal/numeral"
)

var (
	errSize     = errors.New("must be a size: a number with b, k, kb, m, mb, g, gb, t, tb, Ki, Mi, Gi or Ti, such as 1.5gb")
	errSizeFit  = errors.New("is too large")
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

var sizePattern = regexp.MustCompile(`^(\d{1,40}(?:\.\d{1,20})?)(?: ?([a-zA-Z]+) ?)?$`)

// parseSize parses a number of bytes. It rounds a size such as 1.1gb down to whole bytes.
func parseSize(text string) (int64, error) {
	m := sizePattern.FindStringSubmatch(text)
	if m == nil {
		return 0, errSize
	}
	i := slices.IndexFunc(sizeUnits, func(u unit) bool { return u.suffix == lower(m[2]) })
	size, ok := new(big.Rat).SetString(m[1])
	if i < 0 || !ok {
		return 0, errSize
	}
	if err := numeral.Check(m[1]); err != nil {
		return 0, err
	}
	factor := sizeUnits[i].factor
	size.Mul(size, big.NewRat(factor, 1))
	n := new(big.Int).Quo(size.Num(), size.Denom())
	switch {
	case factor == 1 && strings.Contains(text, "."), n.Sign() != size.Sign():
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

// parseSeconds parses a duration that is a whole number of seconds.
func parseSeconds(text string) (time.Duration, error) {
	d, err := parseMillis(text)
	if err == nil && d%time.Second != 0 {
		return 0, errFraction
	}
	return d, err
}

// parseMillis parses a duration that is a whole number of milliseconds.
func parseMillis(text string) (time.Duration, error) {
	d, err := duration.ParseSetting(text)
	if d%time.Millisecond != 0 {
		return 0, duration.ErrSyntax
	}
	return d, err
}

// portableQuantity matches the sizes and durations that every release can parse.
var portableQuantity = regexp.MustCompile(`(?i)^\d+([kmgt]?b?|ms|s|h)$`)
