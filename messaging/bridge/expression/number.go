package expression

import (
	"encoding/json"
	"math"
	"math/big"
	"strconv"
	"strings"

	"github.com/expr-lang/expr/ast"
)

const (
	zero = json.Number("0")
	// A number with more digits or a larger exponent can be passed through, but not used in arithmetic.
	maxDigits   = 400
	maxExponent = 400
	// freeDigits is enough for a float64, a 128-bit ID, and sums of such numbers.
	freeDigits = 50
	// Integers whose absolute value is at most small can be multiplied as int64 without overflow.
	small = math.MaxInt32
)

// fraction converts a number to a rational. It charges the evaluation's time budget for each digit beyond the first freeDigits.
func (e *evaluation) fraction(n ast.Node, number json.Number) *big.Rat {
	text := string(number)
	if len(text) > maxDigits {
		panic(failed(n, "number has too many digits for arithmetic"))
	}
	digits := len(text)
	if at := strings.IndexAny(text, "eE"); at >= 0 {
		exponent, err := strconv.Atoi(text[at+1:])
		if err != nil || exponent < -maxExponent || exponent > maxExponent {
			panic(failed(n, "number is out of range for arithmetic"))
		}
		digits += max(exponent, -exponent)
	}
	e.work(n, digitWork*max(digits-freeDigits, 0))
	r, is := new(big.Rat).SetString(text)
	if !is {
		panic(failed(n, "number has too many digits for arithmetic"))
	}
	return r
}

// integer returns n as an int64, and reports whether it is a small integer literal.
func integer(n json.Number) (int64, bool) {
	if len(n) > freeDigits { // too long; ParseInt would copy the whole string into its error
		return 0, false
	}
	i, err := strconv.ParseInt(string(n), 10, 64)
	return i, err == nil && -small <= i && i <= small
}

func (e *evaluation) compareNumbers(n ast.Node, a, b json.Number) int {
	x, isX := integer(a)
	if y, isY := integer(b); isX && isY {
		return int(min(max(x-y, -1), 1))
	}
	return e.fraction(n, a).Cmp(e.fraction(n, b))
}

func (e *evaluation) calculate(n ast.Node, operator string, a, b json.Number) json.Number {
	x, isX := integer(a)
	if y, isY := integer(b); isX && isY && operator != "/" && operator != "%" {
		switch operator {
		case "+":
			x += y
		case "-":
			x -= y
		case "*":
			x *= y
		}
		return json.Number(strconv.FormatInt(x, 10))
	}
	p, q := e.fraction(n, a), e.fraction(n, b)
	switch operator {
	case "+":
		return numeral(p.Add(p, q))
	case "-":
		return numeral(p.Sub(p, q))
	case "*":
		return numeral(p.Mul(p, q))
	}
	if q.Sign() == 0 {
		panic(failed(n, "division by zero"))
	}
	if operator == "/" {
		return numeral(p.Quo(p, q))
	}
	if !p.IsInt() || !q.IsInt() {
		panic(failed(n, "%% needs integers"))
	}
	return json.Number(new(big.Int).Rem(p.Num(), q.Num()).String())
}

// numeral formats a rational exactly. A non-terminating decimal, such as 10 / 3, is formatted with float64 precision.
func numeral(r *big.Rat) json.Number {
	if digits, exact := r.FloatPrec(); exact {
		return json.Number(r.FloatString(digits))
	}
	f, _ := r.Float64()
	return json.Number(strconv.FormatFloat(f, 'g', -1, 64))
}

// number converts an integer to a value.
func number(i int) json.Number { return json.Number(strconv.Itoa(i)) }

// truncated returns the integer part of a number.
func (e *evaluation) truncated(at ast.Node, n json.Number) json.Number {
	r := e.fraction(at, n)
	return json.Number(new(big.Int).Quo(r.Num(), r.Denom()).String())
}

// rounded returns the nearest integer, rounding half away from zero.
func (e *evaluation) rounded(at ast.Node, n json.Number) json.Number {
	r := e.fraction(at, n)
	return e.truncated(at, numeral(r.Add(r, big.NewRat(int64(r.Sign()), 2))))
}
