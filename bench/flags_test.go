//go:build linux

package main

import (
	"math"
	"strings"
	"testing"
)

func TestInvalidFlagsAreNamed(t *testing.T) {
	delays := func(pattern string) error {
		_, err := choose("-delays", pattern, delayCases(), func(c *delayCase) string { return c.name })
		return err
	}
	for want, err := range map[string]error{
		"-rounds is 0":               checkFlags(0, 1, nil),
		"-rounds is -1":              checkFlags(-1, 1, nil),
		"-scale is 0":                checkFlags(1, 0, nil),
		"-scale is NaN":              checkFlags(1, math.NaN(), nil),
		"-scale is +Inf":             checkFlags(1, math.Inf(1), nil),
		`unexpected argument "xadd"`: checkFlags(1, 1, []string{"xadd"}),
		"exclude each other":         checkFlags(1, 1, nil, "", "disk", "far"),
		"one, load, any, far, follower, neighbor": delays("near"),
		"-delays: error parsing regexp":           delays("("),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
	if err := checkFlags(1, 0.01, nil, "", "disk", ""); err != nil {
		t.Error(err)
	}
}
