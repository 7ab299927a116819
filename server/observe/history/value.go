package history

import "math"

// value is a sample in the 16-bit encoding described in the package comment.
type value uint16

const (
	unknown   value = 0
	zero      value = 1
	first     value = 2 // represents 2^-lowest
	perOctave       = 128
	lowest          = 20
	highest         = 63 // the largest value represents 2^highest
)

// valueOf encodes f. A negative number or NaN is encoded as unknown.
func valueOf(f float64) value {
	switch {
	case math.IsNaN(f) || f < 0:
		return unknown
	case f < math.Exp2(-lowest):
		return zero
	}
	return first + value(math.Round(perOctave*(lowest+min(math.Log2(f), highest))))
}

// float returns a number that encodes to v, preferring an integer.
func (v value) float() float64 {
	if v < first {
		return 0
	}
	f := math.Exp2(float64(v-first)/perOctave - lowest)
	if whole := math.Round(f); valueOf(whole) == v {
		return whole
	}
	return f
}
