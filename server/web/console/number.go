package console

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/internal/numeral"
)

// groupedCount matches a whole number with commas between its groups of digits, as the console prints counts.
var groupedCount = regexp.MustCompile(`^[1-9]\d{0,2}(,\d{2,3})*,\d{3}$`)

// parseNumber parses a number that a user typed, and multiplies it by unit. If unit is 1, the number is a count.
func parseNumber(text string, unit float64) (int64, error) {
	text = strings.TrimSpace(text)
	if unit == 1 && groupedCount.MatchString(text) {
		text = strings.ReplaceAll(text, ",", "")
	}
	if err := numeral.Check(text); err != nil {
		return 0, fmt.Errorf("%q %w", text, err)
	}
	number, err := strconv.ParseFloat(text, 64)
	n := math.Round(number * unit)
	switch {
	case unit == 1 && (err != nil || n != number):
		return 0, fmt.Errorf("%q is not a whole number, such as 10000", text)
	case err != nil || math.IsNaN(number):
		return 0, fmt.Errorf("%q is not a number, such as 30 or 0.5", text)
	case number < 0 || n >= math.MaxInt64 || n == 0 && number > 0:
		return 0, fmt.Errorf("%q is out of range", text)
	}
	return int64(n), nil
}
