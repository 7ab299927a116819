package queueopts

import "strings"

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
