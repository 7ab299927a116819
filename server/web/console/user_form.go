package console

import (
	"net/url"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/internal/clients/acl"
	"github.com/millrace-io/millrace/internal/display"
)

// userForm is the form for creating or changing a user. It previews the command before running it. A new password is not part of the
// preview: the node generates it when the command runs.
type userForm struct {
	edits
	Name      display.Text
	IsNew     bool
	IsYou, On bool
	Clients   int
	Selectors int
	Password  bool   // generate a new password
	LocksOut  bool   // the viewer could no longer change users
	Command   string // "" if nothing would change
	Wrong     string // why there is no command
}

// newUserForm returns the form for a user. now is nil if the user does not exist.
func newUserForm(form url.Values, name display.Text, now *user) *userForm {
	f := &userForm{Name: name, IsNew: now == nil, On: true}
	current := url.Values{}
	if now != nil {
		current = fieldsOfUser(*now)
		f.IsYou, f.On, f.Selectors = now.IsYou, now.On, now.More
		if now.There != nil {
			f.Clients = now.There.Clients
		}
	}
	if !form.Has("may") {
		f.edits = editsOf(current, current)
		if f.IsNew {
			f.Values = url.Values{"may": {"write"}, "password": {"new"}}
		}
		return f
	}
	f.edits = editsOf(current, form)
	if f.changes("may") || f.changes("rules") { // the two fields are one choice
		f.Set("may", form.Get("may"))
		f.Set("rules", form.Get("rules"))
	}
	f.Password = f.Get("password") != ""
	if now == nil {
		now = new(user)
	}
	rules := f.rules(now)
	if f.Wrong == "" && (len(rules) > 0 || f.Password) {
		f.Command = formatCommand(append([]string{"ACL", "SETUSER", string(name)}, rules...))
	}
	return f
}

// rules returns the rules of ACL SETUSER that make the edited fields true.
func (f *userForm) rules(now *user) (rules []string) {
	if f.IsNew {
		rules = append(rules, "on")
	}
	newRole := f.changes("may")
	if commands := f.commands(); strings.Join(commands, " ") != string(now.Commands) {
		rules = append(rules, commands...)
		f.LocksOut = f.IsYou && !allowsSetUser(commands)
	}
	if keys := f.keys(); (newRole || f.changes("keys")) && strings.Join(keys, " ") != string(now.Keys) {
		rules = append(append(rules, "resetkeys"), keys...)
	}
	if channels := f.channels(); (newRole || f.changes("channels")) && strings.Join(channels, " ") != string(now.Channels) {
		rules = append(append(rules, "resetchannels"), channels...)
	}
	if f.changes("selectors") && now.More > 0 {
		rules = append(rules, "clearselectors")
	}
	return rules
}

// allowsSetUser reports whether command rules allow ACL SETUSER. The last rule that covers it decides.
func allowsSetUser(rules []string) bool {
	covering := []string{"@all", "@admin", "@dangerous", "@slow", "acl", "acl|setuser"}
	for _, rule := range slices.Backward(rules) {
		if slices.Contains(covering, strings.ToLower(rule[1:])) {
			return rule[0] == '+'
		}
	}
	return false
}

// Roles returns the roles that the form offers.
func (f *userForm) Roles() []role { return roles }

func fieldsOfUser(u user) url.Values {
	f := url.Values{"may": {"rules"}, "rules": {string(u.Commands)}}
	if r, ok := u.role(); ok {
		f = url.Values{"may": {r.ID}}
	}
	f.Set("keys", withoutPrefix(u.Keys, "~"))
	f.Set("channels", withoutPrefix(u.Channels, "&"))
	if u.More > 0 {
		f.Set("selectors", "on")
	}
	return f
}

// withoutPrefix converts ACL rules to the patterns that the form shows.
func withoutPrefix(rules display.Text, prefix string) string {
	patterns := strings.Fields(string(rules))
	for i, p := range patterns {
		patterns[i] = strings.TrimPrefix(p, prefix)
	}
	return strings.Join(patterns, " ")
}

// commands converts the form's fields to ACL command rules, which replace all earlier ones.
func (f *userForm) commands() []string {
	for _, r := range roles {
		if r.ID == f.Get("may") {
			return strings.Fields(r.Rules)
		}
	}
	rules := strings.Fields(f.Get("rules"))
	if slices.ContainsFunc(rules, func(r string) bool { return r[0] != '+' && r[0] != '-' }) {
		f.Wrong = "Each rule must start with + or -, such as +@stream or -xtrim. Do not enter passwords here: the node generates them."
		f.Set("rules", strings.Join(slices.DeleteFunc(rules, acl.IsPassword), " "))
		return nil
	}
	if len(rules) == 0 || !strings.EqualFold(rules[0][1:], "@all") {
		rules = slices.Insert(rules, 0, "-@all")
	}
	return rules
}

// keys converts the form's field to ACL key rules.
func (f *userForm) keys() []string {
	if f.Get("may") == fullAccess {
		return []string{"~*"}
	}
	keys := strings.Fields(f.Get("keys"))
	for i, k := range keys {
		if k[0] != '~' && k[0] != '%' {
			keys[i] = "~" + k
		}
	}
	if f.Get("may") == "write" {
		keys = withDeadLetters(keys)
	}
	return keys
}

// channels converts the form's field to ACL channel rules.
func (f *userForm) channels() []string {
	if f.Get("may") == fullAccess {
		return []string{"&*"}
	}
	channels := strings.Fields(f.Get("channels"))
	for i, c := range channels {
		channels[i] = "&" + strings.TrimPrefix(c, "&")
	}
	return channels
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
