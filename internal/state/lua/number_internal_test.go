package lua

import (
	"math"
	"strconv"
	"testing"
)

// The shortcuts for integers agree with the general conversions on both sides of each power of ten.
func TestIntegerShortcuts(t *testing.T) {
	for exponent := range 20 {
		power := math.Pow10(exponent)
		for _, f := range []float64{power - 1, power - 0.5, power, power + 1, -power, 1 - power} {
			for precision := 1; precision <= 20; precision++ {
				if got, want := formatG(f, precision, false), strconv.FormatFloat(f, 'g', precision, 64); got != want {
					t.Errorf("%v with precision %d: got %s, want %s", f, precision, got, want)
				}
			}
			s := strconv.FormatFloat(f, 'f', -1, 64)
			if got, ok := parseNumber(s); !ok || got != f {
				t.Errorf("%s is parsed as %v, %v", s, got, ok)
			}
		}
	}
}
