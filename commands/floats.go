package commands

import (
	"errors"
	"math"
	"math/big"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/internal/state/decode"
)

// ErrNotFloat rejects an argument or a value that is not a floating-point number.
var ErrNotFloat = errors.New("ERR value is not a valid float")

// INCRBYFLOAT uses C's long double on x86, with a 64-bit mantissa and a 15-bit exponent. The arithmetic is done in software, so that
// every replica gets the same result.
const (
	LongDoubleBits   = 64
	LongDoubleTop    = 16384  // the highest exponent of 2, for a mantissa in [0.5, 1)
	longDoubleBottom = -16445 // smaller numbers round to 0
	longDoubleText   = 5 << 10
	decimalExponent  = 16 << 10
)

// ParseLongDouble parses a number like strtold: decimal, or hexadecimal after 0x, with an exponent, or "inf". It rejects "nan" and
// numbers that strtold would round to infinity or to 0.
func ParseLongDouble(text []byte) (*big.Float, error) {
	if len(text) == 0 || len(text) >= longDoubleText {
		return nil, ErrNotFloat
	}
	s := strings.ToLower(string(text))
	negative := s[0] == '-'
	if negative || s[0] == '+' {
		s = s[1:]
	}
	if s == "inf" || s == "infinity" {
		return new(big.Float).SetInf(negative), nil
	}
	f, ok := parseMagnitude(s)
	if !ok {
		return nil, ErrNotFloat
	}
	if f.Sign() != 0 {
		if exponent := f.MantExp(nil); exponent > LongDoubleTop || exponent < longDoubleBottom {
			return nil, ErrNotFloat
		}
	}
	if negative {
		f.Neg(f)
	}
	return f, nil
}

// parseMagnitude parses digits with an optional point and exponent. It rounds to nearest, ties to even.
func parseMagnitude(s string) (*big.Float, bool) {
	base, mark, step := 10, "e", 1
	if strings.HasPrefix(s, "0x") {
		s, base, mark, step = s[2:], 16, "p", 4
	}
	digits, exponentText, hasExponent := strings.Cut(s, mark)
	whole, fraction, _ := strings.Cut(digits, ".")
	exponent, ok := 0, true
	if hasExponent {
		exponent, ok = parseExponent(exponentText)
	}
	mantissa, isNumber := new(big.Int).SetString(whole+fraction, base)
	if !ok || !isNumber || !onlyDigits(whole+fraction, base) {
		return nil, false
	}
	exponent -= step * len(fraction)
	f := new(big.Float).SetPrec(LongDoubleBits)
	switch {
	case mantissa.Sign() == 0:
		return f, true
	case exponent > decimalExponent || exponent < -decimalExponent-step*len(digits):
		return nil, false // far out of range
	case base == 16:
		return f.SetMantExp(f.SetInt(mantissa), exponent), true
	}
	return f.SetRat(timesTen(mantissa, exponent)), true
}

// onlyDigits reports whether s has only digits. Package big would also accept signs and
// underscores.
func onlyDigits(s string, base int) bool {
	for _, ch := range s {
		if decimal := '0' <= ch && ch <= '9'; !decimal && (base == 10 || ch < 'a' || ch > 'f') {
			return false
		}
	}
	return len(s) > 0
}

// parseExponent parses an exponent. It clamps a huge exponent to a value that is still out of range.
func parseExponent(s string) (int, bool) {
	digits, negative := s, false
	if strings.HasPrefix(s, "-") || strings.HasPrefix(s, "+") {
		digits, negative = s[1:], s[0] == '-'
	}
	if !onlyDigits(digits, 10) {
		return 0, false
	}
	n := 0
	for _, ch := range digits {
		n = min(n*10+int(ch-'0'), 10*decimalExponent)
	}
	if negative {
		n = -n
	}
	return n, true
}

// timesTen returns n * 10^exponent exactly.
func timesTen(n *big.Int, exponent int) *big.Rat {
	power := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(max(exponent, -exponent))), nil)
	if exponent < 0 {
		return new(big.Rat).SetFrac(n, power)
	}
	return new(big.Rat).SetInt(power.Mul(power, n))
}

// ParseDouble parses a number like C's strtod: decimal, or hexadecimal after 0x, with an exponent, or "inf". It rejects "nan". exact
// is false if the number overflows to infinity or underflows to 0.
func ParseDouble(text string) (f float64, exact, ok bool) {
	if n, ok := decode.ExactDigits(text); ok {
		return float64(n), true, true
	}
	s := strings.ToLower(text)
	exponent := "e"
	if strings.Contains(s, "x") {
		exponent = "p"
		if !strings.Contains(s, exponent) {
			s += "p0" // the exponent is optional in C, but not in Go
		}
	}
	f, err := strconv.ParseFloat(s, 64)
	if err != nil && !math.IsInf(f, 0) || f != f || strings.Contains(s, "_") {
		return 0, false, false
	}
	mantissa, _, _ := strings.Cut(s, exponent)
	return f, err == nil && (f != 0 || !strings.ContainsAny(mantissa, "123456789abcdef")), true
}
