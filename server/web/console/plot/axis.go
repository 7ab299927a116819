package plot

// axis is the scale of a plot. It has three ticks: zero, half and top.
type axis struct {
	unit Unit
	top  float64 // the highest tick
	end  float64 // the value at the upper edge
}

// newAxis returns the axis for values up to highest. A positive limit becomes the highest tick. The axis extends at least to late, so
// that a lag far below that threshold looks small.
func newAxis(unit Unit, highest, limit, late float64) axis {
	a := axis{unit: unit, top: limit}
	if limit <= 0 {
		a.top = unit.round(max(0.8*highest, late))
	}
	a.end = max(a.top, 1.04*highest)
	return a
}

// highest returns the highest known value.
func highest(steps []step) (highest float64) {
	for _, s := range steps {
		if s.Known {
			highest = max(highest, s.High)
		}
	}
	return highest
}

// tick is a value with its label.
type tick struct {
	value float64
	label string
}

// ticks returns the ticks in ascending order. The highest is labeled with the unit.
func (a axis) ticks() []tick {
	s := a.unit.sizeFor(a.top)
	return []tick{{0, "0"}, {a.top / 2, s.label(a.top/2) + s.short}, {a.top, s.label(a.top) + s.suffix}}
}
