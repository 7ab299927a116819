package acl_test

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/millrace-io/millrace/glob"
	"github.com/millrace-io/millrace/internal/clients/acl"
)

func userWith(t testing.TB, rules ...string) *acl.User {
	t.Helper()
	u, err := acl.New().With(catalog, rules...)
	if err != nil {
		t.Fatal(err)
	}
	return u
}

// The order of rules matters, and a rule replaces the earlier rules that it overrides.
func TestRulesAreShownInTheirOrder(t *testing.T) {
	for _, row := range []struct{ rules, shown string }{
		{"+get -get +get", "-@all +get"},
		{"+@read -get +config|get +config", "-@all +@read -get +config"},
		{"+config +config|get", "-@all +config +config|get"},
		{"+@all -@write +set", "+@all -@write +set"},
		{"+get +@ALL", "+@all"},
		{"+select|0 +select|1 +select|0", "-@all +select|1 +select|0"},
		{"+select|0 +select", "-@all +select"},
	} {
		if got := userWith(t, strings.Fields(row.rules)...).Selectors()[0].Commands; got != row.shown {
			t.Errorf("%s: %s, want %s", row.rules, got, row.shown)
		}
	}
}

func TestPasswords(t *testing.T) {
	u := userWith(t, "on", ">a", ">b", "<a")
	for password, right := range map[string]bool{"a": false, "b": true, "": false, "ab": false} {
		if u.Accepts([]byte(password)) != right {
			t.Errorf("password %q: %v", password, !right)
		}
	}
	for _, rules := range []string{"off", "resetpass"} {
		if v, _ := u.With(catalog, rules); v.Accepts([]byte("b")) {
			t.Errorf("%s: may log in", rules)
		}
	}
	if v, _ := u.With(catalog, "nopass"); !v.Accepts([]byte("x")) || !v.Open() || u.Open() {
		t.Error("nopass does not accept a password, or has changed the first user")
	}
}

func TestWithin(t *testing.T) {
	for _, row := range []struct{ narrow, wide string }{
		{"+get ~*", "+@all ~*"},
		{"+@all -set ~*", "+@all ~*"},
		{"+get ~a:b*", "+get ~a:*"},
		{"+get ~a", "+get ~a ~b"},
		{"+get %R~a*", "+get ~a*"},
		{"+get ~a?", "+get ~*"},
		{"+get &a", "+get &*"},
		{"+get &a", "+get &a &b"},
		{"+get|a", "+get"},
		{"+get|a", "+get|a +get|b"},
		{"+get", "+get (+set)"},
	} {
		narrow, wide := userWith(t, strings.Fields(row.narrow)...), userWith(t, strings.Fields(row.wide)...)
		if !narrow.Within(wide) {
			t.Errorf("%q is not within %q", row.narrow, row.wide)
		}
		if wide.Within(narrow) {
			t.Errorf("%q is within %q", row.wide, row.narrow)
		}
	}
}

func TestMinus(t *testing.T) {
	for _, row := range []struct{ user, before, after, want string }{
		{"+@all -set ~a*", "+@all ~*", "+@all -xadd ~*", "~a* resetchannels +@all -set -xadd"},
		{"+@read ~a* ~b*", "+@all ~a* ~b*", "+@all ~a*", "~a* resetchannels -@all +@read"},
		{"+@all -set", "+@all", "+@all &news", "resetchannels +@all -set"},
		{"+@all", "+@all", "+@all -config", "resetchannels +@all -config"},
		{"+@all", "+@all", "+@all -config|set", "resetchannels +@all -config|set"},
		{"+get +select|0", "+select|0", "+set", "resetchannels -@all +get -select"},
		{"~* &*", "~* &*", "~b* &news", "~b* resetchannels &news -@all"},
		{"~a:b* ~c", "~a:*", "%R~a:*", "%R~a:b* ~c resetchannels -@all"},
		{"~a*", "~a*", "~b*", "resetchannels -@all"},
		{"(+get) (+set)", "(+get)", "+ping", "resetchannels -@all (resetchannels -@all +set)"},
	} {
		user := func(rules string) *acl.User { return userWith(t, strings.Fields(rules)...) }
		got := user(row.user).Minus(catalog, user(row.before), user(row.after)).String()
		if want := "off sanitize-payload " + row.want; got != want {
			t.Errorf("%+v: got %q", row, got)
		}
	}
}

func TestWithoutACommand(t *testing.T) {
	u := userWith(t, "+@all", "~*", "&*", "(+@all ~*)").Without(catalog, []string{"config", "set", "nosuch"})
	for name, want := range map[string]acl.Reason{"get": acl.Allowed, "set": acl.NoCommand, "config|get": acl.NoCommand} {
		if why, _ := u.Check(&acl.Call{Command: catalog.number(name)}); why != want {
			t.Errorf("%s: %v, want %v", name, why, want)
		}
	}
	if u.Unlimited() {
		t.Error("the user counts as unlimited")
	}
}

// Rules from a later version are ignored, and all other permissions are kept.
func TestRulesOfALaterVersion(t *testing.T) {
	u, err := acl.Parse(catalog, "on nopass ~a resetchannels -@all +later +later|sub -@newest +get +select|0")
	if err != nil {
		t.Fatal(err)
	}
	if why, _ := u.Check(&acl.Call{Command: catalog.number("get")}); why != acl.Allowed {
		t.Error("GET is not allowed")
	}
	if why, _ := u.Check(&acl.Call{Command: catalog.number("select"), Args: [][]byte{nil, []byte("0")}}); why != acl.Allowed {
		t.Error("SELECT 0 is not allowed")
	}
	if why, _ := u.Check(&acl.Call{Command: catalog.number("set")}); why != acl.NoCommand {
		t.Error("SET is allowed")
	}
}

var someRules = []string{
	"on", "off", "nopass", "resetpass", ">x", "~*", "~a*", "%R~b*", "%W~b*", "%RW~c", "resetkeys", "&*", "&a*", "&b", "resetchannels",
	"+@all", "-@all", "+get", "-get", "+set", "-set", "+config", "-config", "+config|get", "-config|set", "+@read", "-@read", "+@write", "-@fast", "+@admin",
	"-@slow", "+select|0", "+select|1", "-select", "reset", "clearselectors", "(+get ~a*)", "(+@all -@write ~b* &x)", "()",
}

// The naive model searches for the last rule about a command, key or channel.
func TestUserAgreesWithItsTwin(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rules := rapid.SliceOfN(rapid.SampledFrom(someRules), 0, 12).Draw(t, "rules")
		u := acl.New()
		var took []string
		for _, rule := range rules {
			if next, err := u.With(catalog, rule); err == nil {
				u, took = next, append(took, rule)
			}
		}
		again, err := acl.Parse(catalog, u.String())
		if err != nil || again.String() != u.String() {
			t.Fatalf("%s is read back as %s, %v", u, again, err)
		}
		for number, cmd := range catalog {
			for _, key := range []string{"a1", "b1", "c", "d"} {
				for _, needs := range []acl.Access{0, acl.Read, acl.Write, acl.Read | acl.Write} {
					call := &acl.Call{
						Command: number, Args: [][]byte{[]byte(cmd.name), []byte(key), []byte("x")},
						Keys: []acl.Key{{Index: 1, Needs: needs}}, Channels: []acl.Channel{{Index: 2}},
					}
					want := modelAllows(took, cmd.name, key, needs, "x")
					for _, user := range []*acl.User{u, again} {
						if why, _ := user.Check(call); (why == acl.Allowed) != want {
							t.Fatalf("%s: %s with key %s (%d): %v, and the twin says %v", strings.Join(took, " "), cmd.name, key, needs, why, want)
						}
					}
				}
			}
		}
	})
}

// modelAllows reports whether any selector defined by the rules allows a call.
func modelAllows(rules []string, command, key string, needs acl.Access, channel string) bool {
	if i := lastIndex(rules, "reset"); i >= 0 {
		rules = rules[i+1:]
	}
	var root []string
	selectors := [][]string{nil}
	for _, rule := range rules {
		switch {
		case rule[0] == '(':
			selectors = append(selectors, strings.Fields(strings.Trim(rule, "()")))
		case rule == "clearselectors":
			selectors = selectors[:1]
		default:
			root = append(root, rule)
		}
	}
	selectors[0] = root
	return slices.ContainsFunc(selectors, func(rules []string) bool {
		return modelAllowsCommand(rules, command, key) && modelAllowsKey(rules, key, needs) && modelAllowsChannel(rules, channel)
	})
}

func lastIndex(rules []string, rule string) int {
	for i, r := range slices.Backward(rules) {
		if r == rule {
			return i
		}
	}
	return -1
}

func modelAllowsCommand(rules []string, command, first string) bool {
	for _, rule := range slices.Backward(rules) {
		sign, name := rule[0], rule[1:]
		if sign != '+' && sign != '-' {
			continue
		}
		if name == "@all" {
			return sign == '+'
		}
		if argument, is := strings.CutPrefix(name, command+"|"); is && command == "select" {
			if argument == first {
				return true
			}
			continue
		}
		container, _, _ := strings.Cut(command, "|")
		of := catalog[catalog.number(command)].categories + " " + catalog[catalog.number(container)].categories
		if category, is := strings.CutPrefix(name, "@"); is && slices.Contains(strings.Fields(of), category) || name == command || name == container {
			return sign == '+'
		}
	}
	return false
}

func modelAllowsKey(rules []string, key string, needs acl.Access) bool {
	access := map[string]acl.Access{}
	for _, rule := range rules {
		if rule == "resetkeys" || rule == "~*" {
			clear(access)
		}
		letters, pattern, is := strings.Cut(rule, "~")
		if !is {
			continue
		}
		access[pattern] |= map[string]acl.Access{"": acl.Read | acl.Write, "%R": acl.Read, "%W": acl.Write, "%RW": acl.Read | acl.Write}[letters]
	}
	for pattern, has := range access {
		if glob.Match(pattern, key) && has&needs == needs {
			return true
		}
	}
	return false
}

func modelAllowsChannel(rules []string, channel string) bool {
	hears := false
	for _, rule := range rules {
		if rule == "resetchannels" {
			hears = false
		}
		pattern, is := strings.CutPrefix(rule, "&")
		hears = hears || is && glob.Match(pattern, channel)
	}
	return hears
}

// FuzzRules checks that no rule causes a panic, and that accepted rules round-trip.
func FuzzRules(f *testing.F) {
	f.Add(strings.Join(someRules, "\x00"))
	f.Add("%~a\x00(\x00+|\x00-@\x00#\x00>\x00&\x00(~a")
	f.Fuzz(func(t *testing.T, text string) {
		u, err := acl.New().With(catalog, strings.Split(text, "\x00")...)
		if err != nil {
			return
		}
		if again, err := acl.Parse(catalog, u.String()); err != nil || again.String() != u.String() {
			t.Errorf("%q is read back as %q, %v", u, again, err)
		}
	})
}
