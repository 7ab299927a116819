package console

import (
	"net/url"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/internal/display"
)

// userForm is the form for creating or changing a user. It previews the command before running it. A new password is not part of the
// preview: the node generates it when the command runs.
type userForm struct {
	url.Values // the form's fields
	Name       display.Text
	IsNew      bool
	IsYou, On  bool
	Clients    int
	Password   bool   // generate a new password
	Command    string // "" if nothing would change
	Wrong      string // why there is no command
}

func newUserForm(asked url.Values, name display.Text, users []user) *userForm {
	f := &userForm{Values: asked, Name: name, IsNew: true, On: true}
	var now user
	if at := slices.IndexFunc(users, func(u user) bool { return u.Name == name }); at >= 0 {
		now = users[at]
		f.IsNew, f.IsYou, f.On, f.Clients = false, now.IsYou, now.On, 0
		if now.There != nil {
			f.Clients = now.There.Clients
		}
	}
	if !asked.Has("may") {
		f.Values = url.Values{"may": {"write"}, "password": {"new"}}
		if !f.IsNew {
			f.Values = fieldsOfUser(now)
		}
		return f
	}
	f.Password = f.Get("password") != ""
	commands, keys := f.commands(), f.keys()
	if f.Wrong != "" {
		return f
	}
	rules := []string{"ACL", "SETUSER", string(name)}
	if f.IsNew {
		rules = append(rules, "on")
	}
	if commands != string(now.Commands) {
		rules = append(rules, strings.Fields(commands)...)
	}
	if keys != string(now.Keys) {
		rules = append(append(rules, "resetkeys"), strings.Fields(keys)...)
	}
	if len(rules) > 3 || f.Password {
		f.Command = formatCommand(rules)
	}
	return f
}

// Roles returns the roles that the form offers.
func (f *userForm) Roles() []role { return roles }

func fieldsOfUser(u user) url.Values {
	f := url.Values{"may": {"rules"}, "rules": {string(u.Commands)}}
	for _, r := range roles {
		if string(u.Commands) == r.Rules {
			f = url.Values{"may": {r.ID}}
		}
	}
	var keys []string
	for _, k := range u.Patterns() {
		keys = append(keys, string(k))
	}
	f.Set("keys", strings.Join(keys, " "))
	return f
}

// commands converts the form's fields to ACL command rules.
func (f *userForm) commands() string {
	for _, r := range roles {
		if r.ID == f.Get("may") {
			return r.Rules
		}
	}
	rules := strings.Fields(f.Get("rules"))
	for _, r := range rules {
		if r[0] != '+' && r[0] != '-' {
			f.Wrong = "Each rule must start with + or -, such as +@stream or -xtrim. Do not enter passwords here: the node generates them."
			f.Set("rules", "")
			return ""
		}
	}
	return strings.Join(rules, " ")
}

// keys converts the form's field to ACL key rules.
func (f *userForm) keys() string {
	keys := strings.Fields(f.Get("keys"))
	for i, k := range keys {
		if k[0] != '~' && k[0] != '%' {
			keys[i] = "~" + k
		}
	}
	if f.Get("may") == "write" {
		keys = withDeadLetters(keys)
	}
	return strings.Join(keys, " ")
}

// withDeadLetters adds the rules for the usual names of dead-letter streams. Such a name begins with a
// hash tag, so ~orders:* does not match {orders:new}.dead.
func withDeadLetters(rules []string) []string {
	if slices.Contains(rules, "~*") {
		return rules
	}
	for _, rule := range rules {
		pattern, readsAndWrites := strings.CutPrefix(rule, "~")
		dead := "~{" + pattern + "}.dead"
		if strings.Contains(pattern, "{") {
			if strings.HasSuffix(pattern, "*") || strings.HasSuffix(pattern, ".dead") {
				continue
			}
			dead = rule + ".dead"
		}
		if readsAndWrites && !slices.Contains(rules, dead) {
			rules = append(rules, dead)
		}
	}
	return rules
}

// Switch returns the command that disables or enables the user.
func (f *userForm) Switch() string {
	to := "on"
	if f.On {
		to = "off"
	}
	return formatCommand([]string{"ACL", "SETUSER", string(f.Name), to})
}
