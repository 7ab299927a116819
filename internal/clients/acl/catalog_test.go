package acl_test

import (
	"slices"
	"strings"

	"github.com/millrace-io/millrace/internal/clients/acl"
)

// smallCatalog lists the full names of some commands, each with its categories. A command's number is its index.
type smallCatalog []struct {
	name       string
	categories string
}

var catalog = smallCatalog{
	{"get", "read fast"}, {"set", "write slow"}, {"xadd", "write fast"}, {"select", "fast connection"},
	{"config", "slow"}, {"config|get", "admin slow"}, {"config|set", "admin slow dangerous"}, {"ping", "fast connection"},
}

func (c smallCatalog) Len() int { return len(c) }

func (c smallCatalog) Names() (names []string) {
	for _, command := range c {
		names = append(names, command.name)
	}
	return names
}

func (c smallCatalog) Command(name string) (acl.Command, bool) {
	name = strings.ToLower(name)
	found := acl.Command{Name: name, Sub: strings.Contains(name, "|")}
	for i := range c {
		if c[i].name == name || strings.HasPrefix(c[i].name, name+"|") {
			found.Numbers = append(found.Numbers, i)
		}
	}
	found.Container = len(found.Numbers) > 1
	return found, len(found.Numbers) > 0
}

func (c smallCatalog) Category(name string) (numbers []int, ok bool) {
	for i := range c {
		if slices.Contains(strings.Fields(c[i].categories), strings.ToLower(name)) {
			cmd, _ := c.Command(c[i].name)
			numbers = append(numbers, cmd.Numbers...)
		}
	}
	return numbers, len(numbers) > 0
}

func (c smallCatalog) number(name string) int {
	return slices.IndexFunc(c, func(e struct{ name, categories string }) bool { return e.name == name })
}
