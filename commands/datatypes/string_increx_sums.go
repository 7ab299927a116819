//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package datatypes

import (
	"errors"
	"math"
	"math/big"

	"github.com/millrace-io/millrace/commands"
)

var (
	errIncrement       = errors.New("ERR Increment is not an integer or out of range")
	errFloatIncrement  = errors.New("ERR Increment is not a valid float")
	errInfiniteValue   = errors.New("ERR value cannot be Infinity")
	errInfiniteBy      = errors.New("ERR BYFLOAT increment cannot be Infinity")
	errLowerBound      = errors.New("ERR LBOUND is not an integer or out of range")
	errFloatLowerBound = errors.New("ERR LBOUND is not a valid float")
	errUpperBound      = errors.New("ERR UBOUND is not an integer or out of range")
	errFloatUpperBound = errors.New("ERR UBOUND is not a valid float")
	errBounds          = errors.New("ERR LBOUND can't be greater than UBOUND")
	errAdded           = errors.New("ERR applied increment would overflow")
)

// integers returns the add function for an integer INCREX.
func (o *incrementOptions) integers() (func(text []byte) (sum, error), error) {
	by, lower, upper := o.by, int64(math.MinInt64), int64(math.MaxInt64)
	for _, n := range []struct {
		text []byte
		to   *int64
		err  error
	}{{o.lower, &lower, errLowerBound}, {o.upper, &upper, errUpperBound}} {
		if n.text != nil {
			var err error
			if *n.to, err = commands.ParseIntOr(n.text, n.err); err != nil {
				return nil, err
			}
		}
	}
	if lower > upper {
		return nil, errBounds
	}
	saturates := o.saturates
	return func(text []byte) (sum, error) {
		var before int64
		if text != nil {
			var err error
			if before, err = commands.ParseInteger(text); err != nil {
				return sum{}, err
			}
		}
		after, err := sumOf(before, by)
		if err == nil && lower <= after && after <= upper {
			return sum{value: integerText(after), added: integerText(by)}, nil
		}
		if !saturates {
			return sum{value: integerText(before), added: integerText(0), refused: true}, nil
		}
		switch {
		case err != nil && by > 0:
			after = math.MaxInt64
		case err != nil:
			after = math.MinInt64
		}
		after = min(max(after, lower), upper)
		added := after - before
		if (after > before) != (added > 0) && after != before {
			return sum{}, errAdded
		}
		return sum{value: integerText(after), added: integerText(added)}, nil
	}, nil
}

// greatestLongDouble is the largest finite long double.
var greatestLongDouble = new(big.Float).SetMantExp(new(big.Float).SetPrec(commands.LongDoubleBits).SetInt(
	new(big.Int).Sub(new(big.Int).Lsh(big.NewInt(1), commands.LongDoubleBits), big.NewInt(1))), commands.LongDoubleTop-commands.LongDoubleBits)

func floatIncrement(text []byte) (*big.Float, error) {
	by, err := commands.ParseLongDouble(text)
	switch {
	case err != nil:
		return nil, errFloatIncrement
	case by.IsInf():
		return nil, errInfiniteBy
	}
	return by, nil
}

// floats returns the add function for INCREX with BYFLOAT.
func (o *incrementOptions) floats() (func(text []byte) (sum, error), error) {
	lower, upper := new(big.Float).Neg(greatestLongDouble), greatestLongDouble
	var err error
	if o.lower != nil {
		if lower, err = commands.ParseLongDouble(o.lower); err != nil {
			return nil, errFloatLowerBound
		}
	}
	if o.upper != nil {
		if upper, err = commands.ParseLongDouble(o.upper); err != nil {
			return nil, errFloatUpperBound
		}
	}
	if lower.Cmp(upper) > 0 {
		return nil, errBounds
	}
	if upper.IsInf() {
		upper = greatestLongDouble
	}
	return func(text []byte) (sum, error) {
		before := new(big.Float).SetPrec(commands.LongDoubleBits)
		if text != nil {
			var err error
			if before, err = commands.ParseLongDouble(text); err != nil {
				return sum{}, err
			}
			if before.IsInf() {
				return sum{}, errInfiniteValue
			}
		}
		after := new(big.Float).SetPrec(commands.LongDoubleBits).Add(before, o.float)
		if low := after.Cmp(lower) < 0; low || after.Cmp(upper) > 0 {
			if !o.saturates {
				return sum{value: appendLongDouble(nil, before), added: integerText(0), float: true, refused: true}, nil
			}
			after = upper
			if low {
				after = lower
			}
		}
		added := new(big.Float).SetPrec(commands.LongDoubleBits).Sub(after, before)
		return sum{value: appendLongDouble(nil, after), added: appendLongDouble(nil, added), float: true}, nil
	}, nil
}
