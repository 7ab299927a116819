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
	return other.covers(p) && p.access&^other.access == 0
}

// covers reports whether p certainly matches all names that other matches.
func (p keyPattern) covers(other keyPattern) bool {
	return p.glob == "*" || p.glob == other.glob || (p.prefix != "" && strings.HasPrefix(other.glob, p.prefix))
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

// Minus returns u without the permissions that before has and after lacks. It adds none.
func (u *User) Minus(c Catalog, before, after *User) *User {
	left := u.clone()
	root, was, is := &left.selectors[0], &before.selectors[0], &after.selectors[0]
	root.commands.subtract(c, &was.commands, &is.commands)

	keys := subtractPatterns(root.keyPatterns(), was.keyPatterns(), is.keyPatterns())
	channels := subtractPatterns(root.channelPatterns(), was.channelPatterns(), is.channelPatterns())
	*root = selector{commands: root.commands}
	for _, p := range keys {
		_ = root.apply(c, p.String()) // it fails only after ~*, which covers the pattern
	}
	for _, p := range channels {
		_ = root.apply(c, "&"+p.glob)
	}

	isRemoved := func(s selector) bool {
		return slices.ContainsFunc(before.selectors[1:], s.within) && !slices.ContainsFunc(after.selectors, s.within)
	}
	left.selectors = append(left.selectors[:1], slices.DeleteFunc(left.selectors[1:], isRemoved)...)
	return left
}

func (s *selector) keyPatterns() []keyPattern {
	if s.allKeys {
		return []keyPattern{newKeyPattern("*", Read|Write)}
	}
	return s.keys
}

func (s *selector) channelPatterns() (patterns []keyPattern) {
	if s.allChannels {
		return []keyPattern{newKeyPattern("*", Read|Write)}
	}
	for _, channel := range s.channels {
		patterns = append(patterns, newKeyPattern(channel, Read|Write))
	}
	return patterns
}

// subtractPatterns is Minus for patterns. None can exclude names, so one that overlaps a removed pattern
// shrinks to its parts in after.
func subtractPatterns(from, before, after []keyPattern) (left []keyPattern) {
	stays := func(p keyPattern) bool { return slices.ContainsFunc(after, p.within) }
	removed := slices.DeleteFunc(slices.Clone(before), stays)
	for _, p := range from {
		overlaps := func(r keyPattern) bool { return p.covers(r) || r.covers(p) }
		if stays(p) || !slices.ContainsFunc(removed, overlaps) {
			left = append(left, p)
			continue
		}

		for _, q := range after {
			switch access := p.access & q.access; {
			case access == 0:
			case p.covers(q):
				left = append(left, newKeyPattern(q.glob, access))
			case q.covers(p):
				left = append(left, newKeyPattern(p.glob, access))
			}
		}
	}
	return left
}

// subtract is Minus for commands.
func (s *commandSet) subtract(c Catalog, before, after *commandSet) {
	isRemoved := func(number int) bool {
		keepsArg := func(arg string) bool { return slices.Contains(after.firstArgs[number], arg) }
		return !after.has(number) && (before.has(number) || !allOf(before.firstArgs[number], keepsArg))
	}
	for _, name := range c.Names() {
		command, _ := c.Command(name)
		has := func(number int) bool { return s.has(number) || len(s.firstArgs[number]) > 0 }
		if slices.ContainsFunc(command.Numbers, has) && allOf(command.Numbers, isRemoved) {
			s.change(command.Numbers, false, command.Name)
		}
	}
}
