package commands

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/internal/clients/acl"
)

// FileUsers holds the rules of each user in an ACL file, in the form of ACL LIST.
type FileUsers map[string]string

// FileLoad describes how to load an ACL file.
//
// A load opens the default user only if the file asks for that. If the file has no line for it, that
// user only loses the passwords of its former line.
type FileLoad struct {
	// Users are the users in the file, and Before those when the node last loaded or saved it.
	Users, Before FileUsers
	// All replaces all users. Otherwise only those whose lines differ from Before are changed.
	All bool
	// AtStart keeps the default user's credentials if its line had nopass before, and still has it.
	// They were set after that line was written.
	AtStart bool
}

// Load changes the users atomically.
func (u *Users) Load(l FileLoad, log LogUsers) error {
	return retryOnConflict(func() error {
		changes := u.changesFor(l)
		if len(changes) == 0 {
			return nil
		}
		return log(changes...)
	})
}

// changesFor returns the changes that a load makes to the state, in the order of the names.
func (u *Users) changesFor(l FileLoad) (changes []UserChange) {
	u.mu.RLock()
	defer u.mu.RUnlock()
	names := slices.Collect(maps.Keys(u.byName))
	names = slices.AppendSeq(names, maps.Keys(l.Users))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if !l.All && l.Users[name] == l.Before[name] {
			continue
		}
		change := UserChange{Name: name, Rules: l.Users[name]}
		if user := u.byName[name]; user != nil {
			change.Was = user.rules
		}
		if name == DefaultUser {
			change.Rules = u.defaultAfterLocked(l, change.Was)
		}
		if change.Rules != change.Was {
			changes = append(changes, change)
		}
	}
	return changes
}

// defaultAfterLocked returns the default user's rules after a load. was are its rules in the state.
func (u *Users) defaultAfterLocked(l FileLoad, was string) string {
	line, before := l.Users[DefaultUser], l.Before[DefaultUser]
	if line == "" {
		return u.withoutPasswordsLocked(was, u.stored(before).Passwords())
	}
	current, next := u.stored(was), u.stored(line)
	stillOpen := before != "" && u.stored(before).Open() && next.Open()
	if !l.AtStart || !stillOpen || current.Open() {
		return line
	}
	credentials := []string{"resetpass", current.Flags()[0]} // on or off
	if current.AnyPassword() {
		credentials[0] = "nopass"
	}
	for _, hash := range current.Passwords() {
		credentials = append(credentials, "#"+hash)
	}
	next, _ = next.With(u.catalog, credentials...) // these rules never fail
	return next.String()
}

// withoutPasswordsLocked returns the default user's rules without some passwords. A node-local
// password that is in effect takes their place, because the change would revoke it.
func (u *Users) withoutPasswordsLocked(rules string, hashes []string) string {
	removed := func(hash string) bool { return slices.Contains(hashes, hash) }
	if !slices.ContainsFunc(u.stored(rules).Passwords(), removed) {
		return rules
	}
	rights := u.rightsLocked(DefaultUser, rules)
	if u.own.rules != nil && u.own.appliesTo(u.stored(rules)) {
		return rights.String()
	}
	for _, hash := range rights.Passwords() {
		if removed(hash) {
			rights, _ = rights.With(u.catalog, "!"+hash) // the user has this password
		}
	}
	return rights.String()
}

// ParseFile parses the text of an ACL file, which has one line "user name rule ..." per user, and may have comments. As
// in Redis, all problems are reported in a single error.
func (u *Users) ParseFile(file, text string) (FileUsers, error) {
	users := FileUsers{}
	var problems []string
	number := 0
	for line := range strings.Lines(text) {
		number++
		words := acl.Words(line)
		if len(words) == 0 || words[0][0] == '#' {
			continue
		}
		if errMsg := u.parseLine(users, words); errMsg != "" {
			problems = append(problems, fmt.Sprintf("%s:%d%s", file, number, errMsg))
		}
	}
	if problems != nil {
		return nil, errors.New(strings.Join(problems, ". ") + ". WARNING: ACL errors detected, no change to the previously active ACL rules was performed")
	}
	return users, nil
}

func (u *Users) parseLine(users FileUsers, words []string) (errMsg string) {
	if words[0] != "user" || len(words) < 2 {
		return " should start with user keyword followed by the username"
	}
	name := words[1]
	if users[name] != "" {
		return ": WARNING: Duplicate user '" + name + "' found"
	}
	rights, err := acl.New().With(u.catalog, words[2:]...)
	if err != nil {
		return ": " + redactRuleError(err).Error()
	}
	users[name] = rights.String()
	return ""
}

// redactRuleError redacts the rule in an error if it may be a password, because ACL file errors are written to the server log.
func redactRuleError(err error) error {
	switch err := err.(type) {
	case *acl.RuleError:
		if err.Rule[0] != '+' && err.Rule[0] != '-' {
			return &acl.RuleError{Rule: string(redacted), Reason: err.Reason}
		}
	case *acl.ParenthesisError:
		return &acl.ParenthesisError{Start: string(redacted)}
	}
	return err
}
