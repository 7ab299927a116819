package console

import (
	"cmp"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// presence holds what the nodes report about users: their connections, and when each user was last seen.
type presence struct {
	Silent []string       // nodes that did not respond
	Seats  []browserLogin // browser logins, newest first
	Since  time.Time
	of     map[display.Text]*userPresence
}

// userPresence is the presence of one user.
type userPresence struct {
	Clients, Browsers int
	Last              stats.Sighting // has a zero time if the user has not been seen since presence.Since
}

// presence queries all nodes. It returns nil if the user lacks permission.
func (r *request) presence() (*presence, error) {
	var nodes []overview.Clients
	if err := r.xq().Report(&nodes, "CLIENTS"); isNoPerm(err) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	p := &presence{of: make(map[display.Text]*userPresence)}
	own := r.logins.fromCookie(r.Request)
	for i, n := range nodes {
		if !n.Known {
			p.Silent = append(p.Silent, n.Addr)
			continue
		}
		if n.Since.After(p.Since) {
			p.Since = n.Since
		}
		for line := range strings.Lines(string(n.List)) {
			c := readClient(line)
			if s, ok := browserLoginOf(&c); ok {
				s.IsYou = i == 0 && own != nil && own.addr == string(c.Address)
				p.Seats = append(p.Seats, s)
				p.user(c.User).Browsers++
			} else if c.Name != ClientName { // skip the console's own short-lived connections
				p.user(c.User).Clients++
			}
		}
		for _, s := range n.Seen {
			if u := p.user(s.User); s.At.After(u.Last.At) {
				u.Last = s
			}
		}
	}
	slices.SortStableFunc(p.Seats, func(a, b browserLogin) int { return cmp.Compare(a.Age, b.Age) })
	return p, nil
}

// user returns the presence of a user.
func (p *presence) user(name display.Text) *userPresence {
	if p.of[name] == nil {
		p.of[name] = &userPresence{}
	}
	return p.of[name]
}

// Connected describes the user's connections.
func (u *userPresence) Connected() string {
	var all []string
	if u.Clients > 0 {
		all = append(all, display.Count(u.Clients, "client", "clients"))
	}
	if u.Browsers > 0 {
		all = append(all, display.Count(u.Browsers, "browser", "browsers"))
	}
	return cmp.Or(strings.Join(all, ", "), "none")
}

// Seen describes when the user was last seen.
func (u *userPresence) Seen(p *usersPage) string {
	switch {
	case u.Last.At.IsZero() && len(p.Silent) > 0:
		return "unknown"
	case u.Last.At.IsZero():
		return "not since " + display.Clock(p.Since, p.Now)
	case p.Now.Sub(u.Last.At) < time.Minute:
		return "now"
	}
	return display.Clock(u.Last.At, p.Now)
}

// From describes the client from which the user was last seen.
func (u *userPresence) From() string {
	if u.Last.At.IsZero() {
		return ""
	}
	from := hostOf(string(u.Last.Addr))
	if u.Last.Name != "" {
		from += ", " + u.Last.Name.Short()
	}
	return from
}

// hostOf returns a client's address without the port.
func hostOf(addr string) string {
	if host, _, err := net.SplitHostPort(addr); err == nil {
		return host
	}
	return addr
}
