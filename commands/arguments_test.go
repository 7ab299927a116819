package commands_test

import (
	"fmt"
	"math"
	"testing"
)

func TestIntegersOfArguments(t *testing.T) {
	a := newApplier()
	parsed := func(text string) string {
		a.do("DEL", "k")
		return a.do("INCRBY", "k", text)
	}
	for _, n := range []int64{0, 1, -1, 9, 10, 123456789, math.MaxInt64, math.MinInt64, math.MaxInt64 - 1} {
		if got := parsed(fmt.Sprint(n)); got != fmt.Sprintf(":%d\r\n", n) {
			t.Errorf("%d: got %q", n, got)
		}
	}
	for _, s := range []string{
		"", "-", "+1", " 1", "1 ", "01", "-0", "-01", "00", "1.0", "1e3", "0x1", "a",
		"9223372036854775808", "-9223372036854775809", "10000000000000000000", "99999999999999999999", "1\x00",
	} {
		if got := parsed(s); got != "-ERR value is not an integer or out of range\r\n" {
			t.Errorf("%q: got %q, want a refusal", s, got)
		}
	}
}
