package console

import (
	"cmp"
	"net/url"
	"slices"

	"github.com/millrace-io/millrace/internal/display"
)

// program is a group of clients with the same name and user.
type program struct {
	Name, User       display.Text
	Clients          int
	On               []int // number of clients on each node
	Last             display.Text
	State            string
	Commands, Memory int64
	idle             float64
}

// programsOf groups clients into programs, largest first.
func programsOf(clients []client, nodes int) []program {
	type key struct{ name, user display.Text }
	at := make(map[key]int)
	var all []program
	for _, c := range clients {
		k := key{c.Name, c.User}
		i, known := at[k]
		if !known {
			i = len(all)
			at[k] = i
			all = append(all, program{Name: c.Name, User: c.User, On: make([]int, nodes), idle: c.Idle, Last: c.Last, State: c.State})
		}
		p := &all[i]
		p.Clients++
		p.On[c.Node]++
		p.Commands += c.Commands
		p.Memory += c.Memory
		if c.Idle < p.idle {
			p.idle, p.Last, p.State = c.Idle, c.Last, c.State
		}
	}
	slices.SortStableFunc(all, func(a, b program) int {
		return cmp.Or(cmp.Compare(b.Clients, a.Clients), cmp.Compare(a.Name, b.Name), cmp.Compare(a.User, b.User))
	})
	return all
}

// Link returns the URL of the page that lists the clients with this name and user.
func (p program) Link() string {
	return "/clients?" + url.Values{"program": {string(p.Name)}, "user": {string(p.User)}}.Encode()
}
