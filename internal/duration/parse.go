package duration

import (
	"errors"
	"math"
	"math/big"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/numeral"
)

// ErrSyntax is the error for text that is no duration, or is too long for a time.Duration. Like all
// errors of this package, its text is meant to follow the name of the input.
var ErrSyntax = errors.New("must be a duration: a number with ms, s, m, h, d or w, such as 1.5h")

var (
	errNegative = errors.New("must not be negative")
	errOrder    = errors.New("must have each unit once, the largest first, such as 1h30m")
)

const day = 24 * time.Hour

var (
	partPattern = regexp.MustCompile(`^(\d{1,40}(?:\.\d{0,40})?|\.\d{1,40}) ?(\pL+) ?`)
	unitNames   = map[time.Duration]string{
		time.Nanosecond: "ns", time.Microsecond: "us µs μs", time.Millisecond: "ms", time.Second: "s sec secs second seconds",
		time.Minute: "m min mins minute minutes", time.Hour: "h hr hrs hour hours", day: "d day days", 7 * day: "w week weeks",
	}
)

// Parse parses 0, or numbers with descending units, such as 1.5h, 1d12h or "2 hours". It rounds up to
// whole nanoseconds, so that only zero yields 0.
func Parse(text string) (time.Duration, error) {
	if text == "0" {
		return 0, nil
	}
	if strings.HasPrefix(text, "-") {
		return 0, errNegative
	}
	total, previous := new(big.Rat), time.Duration(math.MaxInt64)
	for more := true; more; more = text != "" {
		part := partPattern.FindStringSubmatch(text)
		if part == nil {
			return 0, ErrSyntax
		}
		number, ok := new(big.Rat).SetString(part[1])
		unit := Unit(part[2])
		if !ok || unit == 0 {
			return 0, ErrSyntax
		}
		if unit >= previous {
			return 0, errOrder
		}
		if err := numeral.Check(part[1]); err != nil {
			return 0, err
		}
		total.Add(total, number.Mul(number, big.NewRat(int64(unit), 1)))
		text, previous = text[len(part[0]):], unit
	}
	nanos := new(big.Int).Quo(total.Num(), total.Denom())
	if !total.IsInt() {
		nanos.Add(nanos, big.NewInt(1))
	}
	if !nanos.IsInt64() {
		return 0, ErrSyntax
	}
	return time.Duration(nanos.Int64()), nil
}

// ParseSetting is like Parse, with the conventions of redis.conf: case is ignored, and a number
// alone is in seconds.
func ParseSetting(text string) (time.Duration, error) {
	if strings.Trim(text, "0123456789.") == "" {
		text += "s"
	}
	return Parse(strings.ToLower(text))
}

// Unit returns the duration that a unit name stands for. It returns 0 for an unknown unit, and for
// M, which can mean minutes or months.
func Unit(name string) time.Duration {
	for unit, names := range unitNames {
		if name != "M" && slices.Contains(strings.Fields(names), strings.ToLower(name)) {
			return unit
		}
	}
	return 0
}
