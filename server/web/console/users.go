package console

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
)

// usersPage shows the users' permissions and who is logged in. It never contains a password or a password hash.
type usersPage struct {
	Enabled, NoPassword int // users that can log in, and those of them that need no password
	Users               []user
	Form                *userForm // for the chosen user, or for a new one
	*presence                     // nil if the user lacks permission
	Denials             []denial
	Now                 time.Time
	// Whether the user may change other users, delete them, and log them out.
	MayChange, MayDelete, MayEnd bool
}

// user is an ACL user with its permissions.
type user struct {
	Name     display.Text
	IsYou    bool
	There    *userPresence // nil if unknown
	On       bool
	AnyPass  bool         // nopass: any password is accepted
	Commands display.Text // command rules, as in ACL SETUSER
	Keys     display.Text // key patterns, as in ACL SETUSER
	Channels display.Text // channel patterns, as in ACL SETUSER
	More     int          // number of selectors, which hold further rules for other keys
}

func loadUsers(r *request) (string, any, error) {
	page := &usersPage{Now: r.now(), MayChange: r.mayChangeUsers(), MayDelete: r.may("ACL", "DELUSER", "name"), MayEnd: r.may("CLIENT", "KILL", "ID", 1)}
	names, err := r.do("ACL", "USERS").StringSlice()
	if err != nil {
		return "", nil, err
	}
	self, _ := r.do("ACL", "WHOAMI").Text() // without permission, no user is marked as the current one
	if page.presence, err = r.presence(); err != nil {
		return "", nil, err
	}
	for _, name := range names {
		u, err := r.user(name)
		if err != nil {
			return "", nil, err
		}
		if u == nil {
			continue // deleted concurrently
		}
		u.IsYou = name == self
		if page.presence != nil {
			u.There = page.user(u.Name)
		}
		page.Users = append(page.Users, *u)
		page.Enabled += asInt(u.On)
		page.NoPassword += asInt(u.On && u.AnyPass)
	}
	slices.SortStableFunc(page.Users, func(a, b user) int { return cmp.Compare(asInt(b.On), asInt(a.On)) })
	if name := strings.TrimSpace(r.URL.Query().Get("user")); name != "" && page.MayChange {
		var now *user
		if at := slices.IndexFunc(page.Users, func(u user) bool { return string(u.Name) == name }); at >= 0 {
			now = &page.Users[at]
		}
		page.Form = newUserForm(r.URL.Query(), display.Text(name), now)
	}
	page.Denials, err = r.denials(names)
	if isNoPerm(err) {
		err = nil
	}
	return "Users", page, err
}

// Knows reports whether the page has presence information.
func (p *usersPage) Knows() bool { return p.presence != nil }

func asInt(is bool) int {
	if is {
		return 1
	}
	return 0
}

// mayChangeUsers reports whether the user may change other users.
func (r *request) mayChangeUsers() bool { return r.may("ACL", "SETUSER", "name", "on") }

// user loads a user. It returns nil if the user does not exist.
func (r *request) user(name string) (*user, error) {
	facts, err := r.do("ACL", "GETUSER", name).Slice()
	if err == redis.Nil {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	has := redisconn.FieldsOf(facts)
	flags := has.Strings("flags")
	u := &user{Name: display.Text(name), Commands: textOf(has["commands"]), Keys: textOf(has["keys"]), Channels: textOf(has["channels"]), More: len(has.Slice("selectors"))}
	u.On, u.AnyPass = slices.Contains(flags, "on"), slices.Contains(flags, "nopass")
	return u, nil
}
