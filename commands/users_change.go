package commands

import (
	"errors"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/internal/clients/acl"
)

// LogUsers changes users through the log, and blocks until the change is visible in this node's Users.
type LogUsers func(changes ...UserChange) error

// Change applies rules to a user, and creates the user if needed. If a concurrent change wins, Change retries on top of it.
func (u *Users) Change(name string, rules []string, log LogUsers) error {
	return retryOnConflict(func() error {
		was, next, err := u.changed(name, rules)
		if err != nil {
			return err
		}
		return log(UserChange{Name: name, Was: was, Rules: next})
	})
}

// ChangePassword sets the default user's only password, or removes all passwords if password is empty.
func (u *Users) ChangePassword(password string, log LogUsers) error {
	return u.Change(DefaultUser, passwordRules(password), log)
}

// forAllNodes prefixes the default user's stored rules after a password change, and makes nodes drop their node-local password. The
// prefix is itself an ACL rule, which the following rules override, so older versions compute the same user.
const forAllNodes = "resetpass "

// changed returns a user's stored rules before and after the change. The node-local password of the default user is copied into the
// state only if the change includes password rules.
func (u *Users) changed(name string, rules []string) (was, next string, err error) {
	u.mu.RLock()
	defer u.mu.RUnlock()
	rights, mark := acl.New(), ""
	if user := u.byName[name]; user != nil {
		was, rights = user.rules, u.stored(user.rules)
	}
	if name == DefaultUser && slices.ContainsFunc(rules, acl.IsAboutPasswords) {
		rights, mark = u.rightsLocked(name, was), forAllNodes
	}
	if rights, err = rights.With(u.catalog, rules...); err != nil {
		return "", "", err
	}
	return was, mark + rights.String(), nil
}

// Delete deletes the named users, and returns how many of them existed.
func (u *Users) Delete(names []string, log LogUsers) (deleted int, err error) {
	slices.Sort(names)
	names = slices.Compact(names)
	err = retryOnConflict(func() error {
		var changes []UserChange
		u.mu.RLock()
		for _, name := range names {
			if user := u.byName[name]; user != nil {
				changes = append(changes, UserChange{Name: name, Was: user.rules})
			}
		}
		u.mu.RUnlock()
		deleted = len(changes)
		if deleted == 0 {
			return nil
		}
		return log(changes...)
	})
	return deleted, err
}

// retryOnConflict retries a user change until it does not conflict with a concurrent change.
func retryOnConflict(change func() error) error {
	for {
		if err := change(); !errors.Is(err, ErrUserChanged) {
			return err
		}
	}
}

// Line returns the user in the form of ACL LIST and of ACL files.
func (u *User) Line() string { return "user " + u.name + " " + u.rights.Load().String() }

// Text returns all users in the form of an ACL file.
func (u *Users) Text() string {
	var b strings.Builder
	for _, user := range u.All() {
		b.WriteString(user.Line() + "\n")
	}
	return b.String()
}

// Load atomically replaces all users with those in the text of an ACL file. name is the file name, for errors.
func (u *Users) Load(name, text string, log LogUsers) error {
	users, err := u.parseFile(name, text)
	if err != nil {
		return err
	}
	return retryOnConflict(func() error {
		changes := u.changesTo(users)
		if len(changes) == 0 {
			return nil
		}
		return log(changes...)
	})
}

// changesTo returns the changes that make the state contain exactly the given users and rules.
func (u *Users) changesTo(users map[string]string) (changes []UserChange) {
	u.mu.RLock()
	defer u.mu.RUnlock()
	for name, user := range u.byName {
		if rules := users[name]; rules != user.rules {
			changes = append(changes, UserChange{name, user.rules, rules})
		}
	}
	for name, rules := range users {
		if u.byName[name] == nil {
			changes = append(changes, UserChange{Name: name, Rules: rules})
		}
	}
	slices.SortFunc(changes, func(a, b UserChange) int { return strings.Compare(a.Name, b.Name) })
	return changes
}
