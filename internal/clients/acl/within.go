package acl

import (
	"slices"
	"strings"
)

// Within reports whether other certainly has all the permissions of u. It ignores passwords, and whether
// the users are enabled. It can return false for patterns that match the same names in different ways.
func (u *User) Within(other *User) bool {
	return allOf(u.selectors, func(s selector) bool { return slices.ContainsFunc(other.selectors, s.within) })
}

func allOf[T any](list []T, test func(T) bool) bool {
	return !slices.ContainsFunc(list, func(v T) bool { return !test(v) })
}

func (s selector) within(other selector) bool {
	hasKeys := func(p keyPattern) bool { return slices.ContainsFunc(other.keys, p.within) }
	hasChannel := func(pattern string) bool { return slices.Contains(other.channels, pattern) }

	keys := other.allKeys || (!s.allKeys && allOf(s.keys, hasKeys))
	channels := other.allChannels || (!s.allChannels && allOf(s.channels, hasChannel))
	return keys && channels && s.commands.within(&other.commands)
}

func (p keyPattern) within(other keyPattern) bool {
	covers := other.glob == "*" || other.glob == p.glob || (other.prefix != "" && strings.HasPrefix(p.glob, other.prefix))
	return covers && p.access&^other.access == 0
}

func (s *commandSet) within(other *commandSet) bool {
	for number := range 64 * len(s.numbers) {
		if s.numbers[number/64]&(1<<(number%64)) != 0 && !other.has(number) {
			return false
		}
	}
	for number, args := range s.firstArgs {
		hasArg := func(arg string) bool { return slices.Contains(other.firstArgs[number], arg) }
		if !other.has(number) && !allOf(args, hasArg) {
			return false
		}
	}
	return true
}
