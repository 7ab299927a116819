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
	// A number with more digits, or a larger exponent, can be passed on, but not calculated with.
	maxDigits   = 400
	maxExponent = 400
	// usualDigits is enough for a float64, a 128-bit ID, and sums of such numbers.
	usualDigits = 50
	// small numbers can be multiplied as int64.
	small = math.MaxInt32
)

// fraction returns a number for calculating. The step that calculates pays for usualDigits; further digits are metered here.
func (e *evaluation) fraction(n ast.Node, number json.Number) *big.Rat {
	text := string(number)
	if len(text) > maxDigits {
		panic(failed(n, "a number has too many digits to calculate with"))
	}
	digits := len(text)
	if at := strings.IndexAny(text, "eE"); at >= 0 {
		exponent, err := strconv.Atoi(text[at+1:])
		if err != nil || exponent < -maxExponent || exponent > maxExponent {
			panic(failed(n, "a number is too large or too small to calculate with"))
		}
		digits += max(exponent, -exponent)
	}
	e.work(n, digitWork*max(digits-usualDigits, 0))
	r, is := new(big.Rat).SetString(text)
	if !is {
		panic(failed(n, "a number has too many digits to calculate with"))
	}
	return r
}

// integer returns a number if it is written as an integer, and small.
func integer(n json.Number) (int64, bool) {
	if len(n) > usualDigits { // ParseInt would copy it into its error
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
		panic(failed(n, "a number is divided by 0"))
	}
	if operator == "/" {
		return numeral(p.Quo(p, q))
	}
	if !p.IsInt() || !q.IsInt() {
		panic(failed(n, "%% needs integers"))
	}
	return json.Number(new(big.Int).Rem(p.Num(), q.Num()).String())
}

// numeral writes a number with all its digits. If these never end, as in 10 / 3, it has those of a float64.
func numeral(r *big.Rat) json.Number {
	if digits, exact := r.FloatPrec(); exact {
		return json.Number(r.FloatString(digits))
	}
	f, _ := r.Float64()
	return json.Number(strconv.FormatFloat(f, 'g', -1, 64))
}

// number returns an integer as a value.
func number(i int) json.Number { return json.Number(strconv.Itoa(i)) }

// truncated returns a number without what stands behind the point.
func (e *evaluation) truncated(at ast.Node, n json.Number) json.Number {
	r := e.fraction(at, n)
	return json.Number(new(big.Int).Quo(r.Num(), r.Denom()).String())
}

// rounded returns the nearest integer. A half is rounded away from zero.
func (e *evaluation) rounded(at ast.Node, n json.Number) json.Number {
	r := e.fraction(at, n)
	return e.truncated(at, numeral(r.Add(r, big.NewRat(int64(r.Sign()), 2))))
}
