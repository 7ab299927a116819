package queueopts

import (
	"strconv"
	"strings"
)

// Describe returns the option with a token that a node has reported. An unknown option, which is
// from a newer node, has one value.
func Describe[T ~string](token T) *Option {
	if o := All.Find(string(token)); o != nil {
		return o
	}
	return &Option{Token: string(token), Values: []Value{{Kind: Text}}}
}

// Split splits the settings that XQ.INFO reports into options, each followed by its values.
func Split[T ~string](settings []T) (all [][]T) {
	for len(settings) > 0 {
		words := min(1+len(Describe(settings[0]).Arguments()), len(settings))
		all, settings = append(all, settings[:words]), settings[words:]
	}
	return all
}

// Get returns the values of an option in the settings of a stream or a group, and whether it is set.
func Get[T ~string](settings []T, token T) (values []T, ok bool) {
	for _, option := range Split(settings) {
		if option[0] == token {
			values, ok = append(values, option[1:]...), true
		}
	}
	return values, ok
}

// First returns the first value of an option, or "" if it is not set.
func First[T ~string](settings []T, token T) T {
	values, _ := Get(settings, token)
	if len(values) == 0 {
		return ""
	}
	return values[0]
}

// Number returns the first value of a numeric option, or otherwise if it is not set or not a number.
func Number[T ~string](settings []T, token T, otherwise int64) int64 {
	n, err := strconv.ParseInt(string(First(settings, token)), 10, 64)
	if err != nil {
		return otherwise
	}
	return n
}

// FirstPerShard returns the first option in the settings for which a topic needs PERSHARD, or "".
func FirstPerShard[T ~string](settings []T) T {
	for _, option := range Split(settings) {
		if Describe(option[0]).PerShard {
			return option[0]
		}
	}
	return ""
}

// Sorting returns the option by which a group sorts its jobs, with its field, or "" if there is none.
func Sorting(settings []string) string {
	for _, option := range Split(settings) {
		switch option[0] {
		case "ORDERBY", "FAIRBY", "PRIORITYBY":
			return strings.Join(option, " ")
		}
	}
	return ""
}
