//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package commands

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/clients/acl"
	"github.com/millrace-io/millrace/internal/clients/logins"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/syncx"
)

// DefaultUser is the name of the user that always exists.
const DefaultUser = "default"

// Users holds a node's ACL users: those in the replicated state, and the default user, which always exists. It is safe for concurrent
// use.
type Users struct {
	catalog  catalog
	initial  *acl.User // permissions of the default user while the state has no rules for it
	throttle logins.Guard
	changes  atomic.Uint64 // incremented on every change to a user
	notices  syncx.Signal  // see Changed

	// mu guards the fields below.
	mu     sync.RWMutex
	byName map[string]*User
	own    ownPassword
	// history is the state's, as of the same log entry as byName.
	history userHistory
	// withheld are the commands that no user may call on this node.
	withheld []string
	// started is set once the log has been replayed. Only later changes override the node-local password.
	started bool
	// seenSince is when the node began to record the last activity of users.
	seenSince time.Time
}

// NewUsers returns a set that contains only the default user.
func NewUsers(t *Table) *Users {
	u := &Users{catalog: catalog{t}, byName: map[string]*User{}, notices: syncx.NewSignal()}
	u.initial = acl.Initial(u.catalog)
	u.byName[DefaultUser] = newUser(DefaultUser, u.initial)
	return u
}

// Named returns the user with that name, or nil.
func (u *Users) Named(name string) *User {
	u.mu.RLock()
	defer u.mu.RUnlock()
	return u.byName[name]
}

// All returns all users in the order of their names.
func (u *Users) All() []*User {
	u.mu.RLock()
	defer u.mu.RUnlock()
	all := make([]*User, 0, len(u.byName))
	for _, name := range slices.Sorted(maps.Keys(u.byName)) {
		all = append(all, u.byName[name])
	}
	return all
}

// Initial returns the user of a new connection: the default user, or nil if that user requires a password.
func (u *Users) Initial() *User {
	if first := u.Named(DefaultUser); first.rights.Load().Open() {
		return first
	}
	return nil
}

// Certified returns the user that a client certificate names, or nil if that user is missing or disabled.
func (u *Users) Certified(name string) *User {
	if user := u.Named(name); user != nil && user.rights.Load().On() {
		return user
	}
	return nil
}

// Login returns the named user if the password is accepted, and nil otherwise. It takes the same time for an unknown user.
func (u *Users) Login(name, password []byte) *User {
	user := u.Named(string(name))
	if user == nil {
		u.initial.Accepts(password)
		return nil
	}
	if !user.rights.Load().Accepts(password) {
		return nil
	}
	return user
}

// Put is like Follow for a single user and no state. Empty rules mean that the user was deleted.
func (u *Users) Put(name, rules string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.updateLocked(name, rules)
}

// Follow updates the users after an internal command was applied to the state. It reports whether the
// command concerns users.
func (u *Users) Follow(state *keyspace.State, args [][]byte) bool {
	names := changedUsers(args)
	if len(names) == 0 {
		return false
	}

	u.mu.Lock()
	defer u.mu.Unlock()
	u.history = userHistory{state.UserHistory()}
	for _, name := range names {
		if string(args[0]) == internalUser {
			u.updateLocked(name, state.User(name))
		} else {
			u.putLocked(name, state.User(name))
		}
	}
	return true
}

// updateLocked is putLocked for rules that have just been set.
func (u *Users) updateLocked(name, rules string) {
	if name == DefaultUser && u.started && strings.HasPrefix(rules, forAllNodes) {
		u.own.hash, u.own.overrides = "", revoked
	}
	u.putLocked(name, rules)
}

// Changes returns a counter that increases whenever a user changes, which may invalidate earlier logins.
func (u *Users) Changes() uint64 { return u.changes.Load() }

// Changed returns a channel that receives a value after changes. It serves one receiver, and is never closed.
func (u *Users) Changed() <-chan struct{} { return u.notices }

// Digest identifies the users in the replicated state. It is empty if there are none.
func (u *Users) Digest() string {
	if u.Untouched() {
		return ""
	}
	u.mu.RLock()
	defer u.mu.RUnlock()
	h := sha256.New()
	for _, name := range slices.Sorted(maps.Keys(u.byName)) {
		fmt.Fprintf(h, "%q %q\n", name, u.byName[name].rules)
	}
	fmt.Fprint(h, u.history.password(keySubstitute))
	return hex.EncodeToString(h.Sum(nil))
}

// Started marks the end of log replay: subsequent changes are live.
func (u *Users) Started() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.started = true
}

func (u *Users) putLocked(name, rules string) {
	defer u.notices.Notify()
	defer u.changes.Add(1) // increment last, so that a login that sees the new count also sees the new rules
	user := u.byName[name]
	switch {
	case rules == "" && name != DefaultUser:
		if user != nil {
			user.deleted.Store(true)
			user.rights.Store(acl.New())
			delete(u.byName, name)
		}
		return
	case user == nil:
		user = newUser(name, acl.New())
		u.byName[name] = user
	}
	user.rules = rules
	if name == DefaultUser && u.started && !u.mayOverrideLocked(u.stored(rules)) {
		u.own.overrides = revoked
	}
	user.rights.Store(u.rightsLocked(name, rules).Without(u.catalog, u.withheld))
}

// rightsLocked returns the permissions that a user with these rules has on this node.
func (u *Users) rightsLocked(name, rules string) *acl.User {
	rights := u.stored(rules)
	if name != DefaultUser {
		return rights
	}
	if hash := u.overrideLocked(rights); hash != "" {
		rights, _ = rights.With(u.catalog, "resetpass", "#"+hash) // these rules never fail
	}
	return rights
}

// stored parses rules from the state. Empty rules yield the initial permissions of the default user.
func (u *Users) stored(rules string) *acl.User {
	if rules == "" {
		return u.initial
	}
	rights, err := acl.Parse(u.catalog, rules)
	if err != nil {
		return acl.New() // the rules are from a later version, so fail closed and grant nothing
	}
	return rights
}

// Untouched reports whether the replicated state has no ACL rules for any user.
func (u *Users) Untouched() bool {
	u.mu.RLock()
	defer u.mu.RUnlock()
	return len(u.byName) == 1 && u.byName[DefaultUser].rules == ""
}

// Replace replaces all users with those in the state, and deletes the rest.
func (u *Users) Replace(state *keyspace.State) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.history = userHistory{state.UserHistory()}
	there := map[string]bool{}
	state.EachUser(func(name, rules string) bool {
		there[name] = true
		u.putLocked(name, rules)
		return true
	})
	for name := range u.byName {
		if !there[name] {
			u.putLocked(name, "")
		}
	}
}

// Withhold denies commands to all users on this node, regardless of their rules. It must be called before the state is loaded.
func (u *Users) Withhold(commands []string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.withheld = commands
	u.putLocked(DefaultUser, u.byName[DefaultUser].rules)
}

// passwordRules returns the rules that make password a user's only password, or nopass if it is empty.
func passwordRules(password string) []string {
	if password == "" {
		return []string{"nopass"}
	}
	return []string{"resetpass", ">" + password}
}

// Table returns the command table that the permissions refer to.
func (u *Users) Table() *Table { return u.catalog.table }

// IsPublicRule reports whether a rule cannot contain a password.
func (u *Users) IsPublicRule(rule string) bool { return acl.IsPublic(u.catalog, rule) }

// catalog adapts a Table to acl.Catalog.
type catalog struct{ table *Table }

var _ acl.Catalog = catalog{}

func (c catalog) Len() int { return c.table.numbers }

func (c catalog) Names() (names []string) {
	for _, cmd := range c.table.list {
		names = append(names, cmd.FullName())
		for _, sub := range cmd.Sub {
			names = append(names, sub.FullName())
		}
	}
	return names
}

func (c catalog) Command(name string) (acl.Command, bool) {
	cmd := c.table.LookupFull([]byte(name))
	if cmd == nil {
		return acl.Command{Name: strings.ToLower(name), Container: true}, isAbsent(name)
	}
	return acl.Command{Name: cmd.FullName(), Numbers: cmd.appendNumbers(nil), Container: cmd.Sub != nil, Sub: cmd.container != nil}, true
}

func (c catalog) Category(name string) (numbers []int, ok bool) {
	category := CategoryNamed([]byte(name))
	for _, cmd := range c.table.list {
		if cmd.Categories&category != 0 {
			numbers = cmd.appendNumbers(numbers)
		}
		for _, sub := range cmd.Sub {
			if sub.Categories&category != 0 {
				numbers = append(numbers, sub.number)
			}
		}
	}
	return numbers, category != 0 || isAmong(strings.ToLower(name), absentCategories)
}

// appendNumbers appends the numbers of the command and its subcommands.
func (c *Command) appendNumbers(to []int) []int {
	to = append(to, c.number)
	for _, sub := range c.Sub {
		to = append(to, sub.number)
	}
	return to
}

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

// LoginFailed records a failed login. It reports whether the client's address has failed so often that the reply must be delayed.
func (u *Users) LoginFailed(from *ClientInfo) (late bool) {
	return u.throttle.Failed(from.host(), time.Now())
}

// host returns the address of the client without its port.
func (c *ClientInfo) host() string {
	if name, _, err := net.SplitHostPort(c.Addr); err == nil {
		return name
	}
	return c.Addr
}
