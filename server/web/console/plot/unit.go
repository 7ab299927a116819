package plot

import (
	"math"
	"strconv"

	"github.com/millrace-io/millrace/internal/display"
)

// Unit is the unit of a series, which determines how its values are formatted.
type Unit int

// The units.
const (
	PerSecond Unit = iota // entries per second
	Seconds               // a duration
	Bytes
	Count // a whole number, such as clients
)

// Write formats a value for use in a sentence.
func (u Unit) Write(v float64) string {
	switch u {
	case Seconds:
		return display.Short(v)
	case Bytes:
		return display.Bytes(int64(min(v, math.MaxInt64/2)))
	case PerSecond:
		return display.Decimal(v) + " per second"
	}
	return display.Decimal(v)
}

// Brief formats a value for use on its own.
func (u Unit) Brief(v float64) string {
	if u == PerSecond {
		return display.Decimal(v) + " /s"
	}
	if u == Seconds && v <= 0 {
		return "0 s"
	}
	return u.Write(v)
}

// size is a scale in which an axis can be labeled, such as KB or MB.
type size struct {
	of     float64
	suffix string
	short  string // suffix of the ticks below the highest one
}

// sizes lists the scales of each unit. An axis uses the first one that is not too small for its highest tick.
var sizes = map[Unit][]size{
	PerSecond: {{1, " /s", ""}, {1e3, "k /s", "k"}, {1e6, "M /s", "M"}, {1e9, "G /s", "G"}, {1e12, "T /s", "T"}, {1e15, "P /s", "P"}},
	Seconds:   {{1e-3, " ms", ""}, {1, " s", ""}, {60, " min", ""}, {3600, " h", ""}, {24 * 3600, " days", ""}},
	Bytes:     {{1e3, " KB", ""}, {1e6, " MB", ""}, {1e9, " GB", ""}, {1e12, " TB", ""}, {1e15, " PB", ""}},
	Count:     {{1, "", ""}, {1e3, "k", "k"}, {1e6, "M", "M"}, {1e9, "G", "G"}, {1e12, "T", "T"}, {1e15, "P", "P"}},
}

// sizeFor returns the scale in which a tick is labeled.
func (u Unit) sizeFor(tick float64) size {
	all := sizes[u]
	for i := range all[:len(all)-1] {
		if tick < all[i+1].of {
			return all[i]
		}
	}
	return all[len(all)-1]
}

// label formats a tick without its suffix.
func (s size) label(tick float64) string {
	v := tick / s.of
	if v >= 100 {
		return display.Number(int64(math.Round(v)))
	}
	return strconv.FormatFloat(v, 'g', 3, 64)
}

// minTop returns the highest tick of an axis whose series is empty or all zeros.
func (u Unit) minTop() float64 {
	switch u {
	case Seconds:
		return 1e-3
	case Bytes:
		return 1e3
	case Count:
		return 2
	}
	return 1
}

// round rounds v up to a round number whose half is round too, for use as the highest tick of an axis.
func (u Unit) round(v float64) float64 {
	if v <= 0 || u == Count && v < 2 {
		return u.minTop()
	}
	size := u.sizeFor(v).of
	power := size * math.Pow(10, math.Floor(math.Log10(v/size)))
	for _, digit := range []float64{1, 2, 4, 6} {
		if digit*power >= v*(1-1e-9) {
			return digit * power
		}
	}
	return 10 * power
}
