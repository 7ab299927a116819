package millrace

import (
	"fmt"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/internal/state/queueopts"
)

// change is one XQ.ALTER for a group. Settings are lists of words, as in XQ.INFO.
type change struct {
	former   []string // the group's settings
	named    []string
	unset    []string // the names of options
	defaults []string // the options that the member would have set if the group lacked them
}

func wordsOf(option ...any) []string {
	words := make([]string, len(option))
	for i, word := range option {
		words[i] = fmt.Sprint(word)
	}
	return words
}

// set names an option, with its values.
func (c *change) set(option ...any) { c.named = append(c.named, wordsOf(option...)...) }

func (c *change) setIf(given bool, option ...any) {
	if given {
		c.set(option...)
	}
}

// fill declares a default. It sets the option if that is wanted, and neither set nor named.
func (c *change) fill(wanted bool, option ...any) {
	name := fmt.Sprint(option[0])
	c.defaults = append(c.defaults, wordsOf(option...)...)
	c.setIf(wanted && !hasAny(c.former, name) && !c.names(name), option...)
}

// remove turns off those of the options that the change does not name.
func (c *change) remove(names ...string) {
	for _, name := range names {
		if name = strings.ToUpper(name); !c.names(name) {
			c.unset = append(c.unset, name)
		}
	}
}

// raiseLimit changes DEADLETTER if the group has it, and allows fewer deliveries.
func (c *change) raiseLimit(deliveries int64) {
	if values, limited := queueopts.Get(c.former, "DEADLETTER"); limited {
		c.setIf(queueopts.Number(c.former, "DEADLETTER", 0) < deliveries, "DEADLETTER", deliveries, values[1])
	}
}

func (c *change) names(name string) bool {
	return hasAny(c.named, name) || slices.Contains(c.unset, name)
}

// kept returns the former settings that the change does not name.
func (c *change) kept() []string {
	return slices.Concat(slices.DeleteFunc(queueopts.Split(c.former), func(o []string) bool { return c.names(o[0]) })...)
}

// foreign returns the kept settings that differ from the member's defaults.
func (c *change) foreign() []string {
	return slices.Concat(slices.DeleteFunc(queueopts.Split(c.kept()), func(o []string) bool {
		values, has := queueopts.Get(c.defaults, o[0])
		return has && slices.Equal(values, o[1:])
	})...)
}

// result returns the group's settings after the change.
func (c *change) result() []string { return slices.Concat(c.kept(), c.named) }

// words returns the arguments of XQ.ALTER after the group.
func (c *change) words() []string {
	if c.unset == nil {
		return c.named
	}
	return slices.Concat(c.named, []string{"UNSET"}, c.unset)
}
