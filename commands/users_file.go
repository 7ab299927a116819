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

// Removals has a stamp of the user history for each grant that an edit has removed from a node's ACL
// file. Its keys are opaque. Nodes store it across restarts.
//
// It tells the reversal of an edit from the repetition of one. Suppose that a file changes ann's password
// from a to b. If it then returns to a, a start applies that, because the file itself had removed a.
// But if ACL DELUSER has removed b, a node that sees b for the first time must not apply it.
type Removals map[string]int64

// FileLoad describes how to load an ACL file.
//
// A load opens the default user only if the file asks for that. If the file has no line for it, that
// user only loses the passwords of its former line.
type FileLoad struct {
	// Users are the users in the file, and Before those when the node last loaded or saved it.
	Users, Before FileUsers
	// Removals is from the node's last load.
	Removals Removals
	// All replaces all users. Otherwise only the differences from Before are applied: see lineEdit.
	All bool
	// AtStart, with All, keeps the default user's credentials if its line had nopass before, and still
	// has it. They were set after that line was written.
	AtStart bool
}

// Loaded is the result of a load.
type Loaded struct {
	Removals Removals // for the next load
	// Outdated names the users whose edits were not fully applied, because they would restore a grant
	// that the user has lost.
	Outdated []string
}

// Load changes the users atomically.
func (u *Users) Load(l FileLoad, log LogUsers) (loaded Loaded, err error) {
	u.mu.RLock()
	began := u.history.stamp(keyLatest)
	u.mu.RUnlock()

	err = retryOnConflict(func() error {
		var changes []UserChange
		changes, loaded.Outdated = u.changesFor(l)
		if len(changes) == 0 {
			return nil
		}
		return log(changes...)
	})
	if err != nil {
		return Loaded{}, err
	}

	loaded.Removals = u.removalsAfter(l, loaded.Outdated, began)
	return loaded, nil
}

// removalsAfter returns the removals after a load. began is the newest stamp before it.
func (u *Users) removalsAfter(l FileLoad, outdated []string, began int64) Removals {
	u.mu.RLock()
	defer u.mu.RUnlock()
	removals := Removals{}
	maps.Copy(removals, l.Removals)
	for _, name := range append(slices.Collect(maps.Keys(l.Before)), DefaultUser) {
		since := int64(0)
		if slices.Contains(outdated, name) { // only the part of the edit that was applied can be reversed
			since = began
		}
		for _, grant := range without(grantsOf(name, l.Before[name]).all(), grantsOf(name, l.Users[name]).all()) {
			id := grantID(name, grant)
			if stamp := u.history.stamp(keyLost + id); stamp > since {
				removals[id] = stamp
			}
		}
	}
	return removals
}

// changesFor returns the changes that a load makes to the state, in the order of the names.
func (u *Users) changesFor(l FileLoad) (changes []UserChange, outdated []string) {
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
		switch {
		case name == DefaultUser && change.Rules == "":
			change.Rules = u.withoutPasswordsLocked(change.Was, u.stored(l.Before[name]).Passwords())
		case change.Rules != "" && !l.All:
			var refused bool
			change.Rules, refused = u.editedLocked(l, name, change.Was)
			if refused {
				outdated = append(outdated, name)
			}
		case name == DefaultUser && l.AtStart:
			change.Rules = u.defaultAtStart(l, change.Was)
		}
		if change.Rules != change.Was {
			changes = append(changes, change)
		}
	}
	return changes, outdated
}

// defaultAtStart returns the default user's rules after a start that replaces all users. was are its
// rules in the state.
func (u *Users) defaultAtStart(l FileLoad, was string) string {
	line, before := l.Users[DefaultUser], l.Before[DefaultUser]
	stillOpen := before != "" && u.stored(before).Open() && u.stored(line).Open()
	if !stillOpen || u.stored(was).Open() {
		return line
	}

	next := grantsOf(DefaultUser, was)
	next.permissions = grantsOf(DefaultUser, line).permissions
	return u.rulesOf(next)
}

// rulesOf returns grants in the form of ACL LIST.
func (u *Users) rulesOf(g grants) string { return u.stored(strings.Join(g.all(), " ")).String() }

// editedLocked returns a user's rules after a start has applied its added or changed line. was are its
// rules in the state.
func (u *Users) editedLocked(l FileLoad, name, was string) (rules string, refused bool) {
	e := lineEdit{line: grantsOf(name, l.Users[name]), current: grantsOf(name, was)}
	if before := l.Before[name]; before != "" {
		e.before = grantsOf(name, before)
	}

	has := e.current
	substitute := u.history.password(keySubstitute)
	if name == DefaultUser && substitute != "" {
		has.passwords = []string{"#" + substitute}
	}
	wasLost := func(grant string) bool {
		id := grantID(name, grant)
		return u.history.stamp(keyLost+id) > l.Removals[id]
	}
	for _, grant := range without(e.line.all(), has.all()) {
		switch {
		case slices.Contains(e.before.all(), grant):
			e.lost = append(e.lost, grant)
		case wasLost(grant):
			e.lost = append(e.lost, grant)
			refused = refused || grant != e.line.permissions
		}
	}

	permissions, isComplete := u.editedPermissions(e)
	e.permissions, refused = permissions, refused || !isComplete
	e.removed = without(e.before.passwords, e.line.passwords)
	if e.addsLostPassword() { // the cluster has had this edit, so a password that has returned since stays
		e.removed = slices.DeleteFunc(e.removed, wasLost)
	}

	next := e.apply()
	switch {
	case next.permissions == "":
		return "", true
	case slices.Equal(next.all(), e.current.all()):
		return was, refused
	case slices.Equal(next.all(), e.line.all()):
		return l.Users[name], refused
	case substitute != "" && name == DefaultUser && !slices.Equal(next.passwords, e.current.passwords) && !e.addsPassword():
		next.passwords = has.passwords // the change ends the substitution, and must not revive the replaced passwords
	}
	return u.rulesOf(next), refused
}

// editedPermissions returns a user's permissions after an edit, and whether they have all that the edit
// adds. The line replaces them, unless that could restore what the user has lost. Then the edit only removes.
func (u *Users) editedPermissions(e lineEdit) (permissions string, isComplete bool) {
	isLost := slices.Contains(e.lost, e.line.permissions)
	isNew := e.isAdded() || e.current.permissions == ""
	switch {
	case e.line.permissions == e.before.permissions:
		return e.current.permissions, true
	case isNew && isLost:
		return e.current.permissions, false
	case isNew:
		return e.line.permissions, true
	}

	before, line, current := u.stored(e.before.permissions), u.stored(e.line.permissions), u.stored(e.current.permissions)
	if !isLost && before.Within(current) {
		return e.line.permissions, true
	}

	left := current.Minus(u.catalog, before, line)
	if left.Within(line) && line.Within(left) {
		return e.line.permissions, true
	}
	return grantsOf("", left.String()).permissions, line.Within(left)
}

// lineEdit is an added or changed line of an ACL file, at a start. It is merged into the user: what the
// edit has not touched stays as it is, what it removes goes, and what it adds is granted unless it is
// lost.
type lineEdit struct {
	before, line grants // before is zero for an added line
	current      grants
	// lost has the grants in line that the user once had. They stay lost, unless the edit reverses
	// their removal from this node's file.
	lost []string
	// removed has the passwords that the edit takes from the user.
	removed []string
	// permissions are those of an existing user after the edit.
	permissions string
}

// apply returns the user after the edit. It is zero if the user stays deleted.
func (e lineEdit) apply() grants {
	if e.current.permissions == "" {
		if len(e.lost) > 0 && !e.addsPassword() {
			return grants{}
		}
		return grants{e.line.on, without(e.line.passwords, e.lost), e.line.permissions}
	}

	next := grants{e.current.on, e.passwords(), e.permissions}
	if e.isAdded() || e.line.on != e.before.on {
		next.on = e.line.on && !slices.Contains(e.lost, "on")
	}
	if next.on && !e.current.on && !slices.Contains(e.line.passwords, "nopass") { // enabling a user must not open it
		next.passwords = without(next.passwords, []string{"nopass"})
	}
	return next
}

func (e lineEdit) isAdded() bool { return e.before.permissions == "" }

// addsPassword reports whether the line has a password, or nopass, that is new to the user.
func (e lineEdit) addsPassword() bool {
	return len(without(without(e.line.passwords, e.lost), e.current.passwords)) > 0
}

// addsLostPassword reports whether the edit adds a password, or nopass, that the user has lost.
func (e lineEdit) addsLostPassword() bool {
	added := without(e.line.passwords, e.before.passwords)
	return len(without(added, e.lost)) < len(added)
}

// passwords returns the passwords of an existing user after the edit.
func (e lineEdit) passwords() []string {
	if e.addsPassword() {
		return without(e.line.passwords, e.lost)
	}
	if e.isAdded() && !e.addsLostPassword() && !slices.Contains(e.line.passwords, "nopass") {
		return without(e.current.passwords, []string{"nopass"})
	}
	return without(e.current.passwords, e.removed)
}

// withoutPasswordsLocked returns the default user's rules without some passwords. A node-local
// password that is in effect takes their place, because the change would revoke it.
func (u *Users) withoutPasswordsLocked(rules string, hashes []string) string {
	removed := func(hash string) bool { return slices.Contains(hashes, hash) }
	if !slices.ContainsFunc(u.stored(rules).Passwords(), removed) {
		return rules
	}
	rights := u.rightsLocked(DefaultUser, rules)
	if u.overrideLocked(u.stored(rules)) != "" {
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
