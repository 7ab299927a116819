package lua

import (
	"math"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/internal/state/decode"
)

// theNaN is the result of 0/0 on amd64. Other CPUs produce different bits.
var theNaN = math.Float64frombits(0xfff8 << 48)

// canonical normalizes NaN in a number whose bits a script is about to see, so that they are the same on every CPU.
func (r *Run) canonical(f float64) float64 {
	if f != f && !r.legacy {
		return theNaN
	}
	return f
}

// compute applies an operator to two numbers.
func compute(op operator, x, y float64) float64 {
	switch op {
	case opAdd:
		return x + y
	case opSub:
		return x - y
	case opMul:
		return x * y
	case opDiv:
		return x / y
	case opMod:
		return modulo(x, y)
	}
	return power(x, y)
}

// modulo returns the remainder with the sign of y. The explicit conversion prevents fused multiply-add.
func modulo(x, y float64) float64 { return x - float64(math.Floor(x/y)*y) }

// parseNumber parses a number as C's strtod does, including hexadecimal integers and surrounding spaces. It stops at a zero byte.
func parseNumber(s string) (float64, bool) {
	if n, ok := decode.ExactDigits(s); ok {
		return float64(n), true
	}
	s = untilZero(s)
	s = strings.Trim(s, " \t\n\v\f\r")
	digits, negative := s, false
	if strings.HasPrefix(digits, "-") || strings.HasPrefix(digits, "+") {
		negative, digits = digits[0] == '-', digits[1:]
	}
	if len(digits) > 2 && digits[0] == '0' && digits[1]|0x20 == 'x' {
		return parseHex(digits[2:], negative)
	}
	if digits == "" || !isDigit(digits[0]) && digits[0] != '.' {
		switch strings.ToLower(digits[:min(len(digits), 9)]) {
		case "inf", "infinity", "nan":
		default:
			return 0, false
		}
	} else if strings.ContainsAny(digits, "_xXpP") {
		return 0, false
	}
	f, err := strconv.ParseFloat(s, 64)
	if err != nil && !math.IsInf(f, 0) {
		return 0, false
	}
	return f, true
}

func parseHex(digits string, negative bool) (float64, bool) {
	if strings.ContainsAny(digits, "pP.") {
		f, err := strconv.ParseFloat("0x"+digits+"p0", 64)
		if strings.ContainsAny(digits, "pP") {
			f, err = strconv.ParseFloat("0x"+digits, 64)
		}
		if negative {
			f = -f
		}
		return f, err == nil
	}
	f := 0.0
	for i := range len(digits) {
		d, ok := digitOf(digits[i], 16)
		if !ok {
			return 0, false
		}
		f = float64(f*16) + float64(d)
	}
	if negative {
		f = -f
	}
	return f, true
}

// digitOf returns the value of a digit in a base up to 36.
func digitOf(c byte, base int) (int, bool) {
	d := 36
	switch {
	case isDigit(c):
		d = int(c - '0')
	case isAlpha(c):
		d = int(c|0x20-'a') + 10
	}
	return d, d < base
}

// numberOf converts a number or a numeric string to a number.
func numberOf(v Value) (float64, bool) {
	switch v.Kind() {
	case Number:
		return v.float(), true
	case String:
		return parseNumber(v.str().s)
	}
	return 0, false
}

// stepsOfNumber is the number of execution steps charged for formatting a number.
const stepsOfNumber = 32

// numberOf is like the function numberOf, but charges steps for parsing a string.
func (r *Run) numberOf(v Value) (float64, bool) {
	if v.Kind() == String {
		r.steps -= int64(4 + len(v.str().s))
	}
	return numberOf(v)
}

// numberText formats a number like C's %.14g.
func numberText(f float64) string {
	if i := int64(f); f > -1e14 && f < 1e14 && float64(i) == f && (i != 0 || !math.Signbit(f)) {
		return strconv.FormatInt(i, 10)
	}
	return formatG(f, 14, false)
}

// formatG formats a number like C's %g.
func formatG(f float64, precision int, keepZeros bool) string {
	switch {
	case f != f:
		return "-nan"
	case math.IsInf(f, 1):
		return "inf"
	case math.IsInf(f, -1):
		return "-inf"
	}
	if precision == 0 {
		precision = 1
	}
	if f != 0 && f == math.Trunc(f) && math.Abs(f) < math.Pow10(min(precision, 15)) && !keepZeros {
		return strconv.FormatInt(int64(f), 10)
	}
	text := strconv.FormatFloat(f, 'e', precision-1, 64)
	mantissa, exponent, _ := strings.Cut(text, "e")
	exp, _ := strconv.Atoi(exponent)
	if exp < -4 || exp >= precision {
		if !keepZeros {
			mantissa = trimZeros(mantissa)
		}
		return mantissa + "e" + exponent
	}
	text = strconv.FormatFloat(f, 'f', precision-1-exp, 64)
	if !keepZeros {
		text = trimZeros(text)
	}
	return text
}

func trimZeros(s string) string {
	if strings.IndexByte(s, '.') < 0 {
		return s
	}
	return strings.TrimSuffix(strings.TrimRight(s, "0"), ".")
}

// textOf converts a string or a number to a Go string.
func textOf(v Value) (string, bool) {
	switch v.Kind() {
	case String:
		return v.str().s, true
	case Number:
		return numberText(v.float()), true
	}
	return "", false
}
