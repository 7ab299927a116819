package plot

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestCloseBadgesUseTwoRowsAndAThirdIsMerged(t *testing.T) {
	for _, row := range []struct{ positions, want string }{
		{"", ""},
		{"500", "1"},
		{"100 500", "1 2"},
		{"490 500", "1_ 2"},
		{"100 480 490 500", "1 2–3_ 4"},
		{"470 480 490 500", "1 2–3_ 4"},
		{"100 110 120 480 490 500", "1–2_ 3 4–5_ 6"},
		{"440 460 480 500", "1_ 2 3_ 4"},
		{"500 500 500 500 500 500 500 500 500 500 500 500", "1–11_ 12"},
	} {
		var positions []float64
		for _, text := range strings.Fields(row.positions) {
			var pixel float64
			_, _ = fmt.Sscan(text, &pixel)
			positions = append(positions, pixel/1000)
		}
		var got []string
		for _, b := range slices.Backward(badges(positions, 1000)) {
			text := b.String()
			if b.low {
				text += "_"
			}
			got = append(got, text)
		}
		if strings.Join(got, " ") != row.want {
			t.Errorf("marks at %s stand as %q, not %q", row.positions, got, row.want)
		}
	}
}
