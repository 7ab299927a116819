//go:build linux

package main

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
)

// checkFlags validates the command line. modes are the values of the flags that exclude each other.
func checkFlags(rounds int, scale float64, args []string, modes ...string) error {
	given := slices.DeleteFunc(modes, func(value string) bool { return value == "" })
	switch {
	case len(args) > 0:
		return fmt.Errorf("unexpected argument %q: select cases with -case, -faults or -delays", args[0])
	case rounds < 1:
		return fmt.Errorf("-rounds is %d: it must be at least 1", rounds)
	case !(scale > 0) || math.IsInf(scale, 0):
		return fmt.Errorf("-scale is %g: it must be a number above 0", scale)
	case len(given) > 1:
		return errors.New("-case, -faults, -delays and -write exclude each other")
	}
	return nil
}

// choose returns the cases whose names match the value of a flag. If none does, the error lists the
// names up to their first slash.
func choose[C any](flag, pattern string, all []C, nameOf func(C) string) ([]C, error) {
	re, err := regexp.Compile(pattern)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", flag, err)
	}
	var chosen []C
	var groups []string
	for _, c := range all {
		if re.MatchString(nameOf(c)) {
			chosen = append(chosen, c)
		}
		if group, _, _ := strings.Cut(nameOf(c), "/"); !slices.Contains(groups, group) {
			groups = append(groups, group)
		}
	}
	if len(chosen) == 0 {
		return nil, fmt.Errorf("%s %q matches no case: the names begin with %s", flag, pattern, strings.Join(groups, ", "))
	}
	return chosen, nil
}
