package sim

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// This file is the model of docs/run/security.md, for users with at most one password.

const (
	defaultUser = "default"
	anyPassword = "nopass"
	noKeys      = "none"
)

// account is a user, or its line in an ACL file. The zero value is a missing one.
type account struct {
	on       bool
	password string // in plain text, or anyPassword, or empty
	keys     string // a key pattern or noKeys, which stands for the permissions
}

var initialDefault = account{on: true, password: anyPassword, keys: "*"}

func hashOf(password string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(password))) }

// rules returns the account as ACL LIST shows it.
func (a account) rules() string {
	flags := "off"
	if a.on {
		flags = "on"
	}
	switch a.password {
	case anyPassword:
		flags += " nopass sanitize-payload"
	case "":
		flags += " sanitize-payload"
	default:
		flags += " sanitize-payload #" + hashOf(a.password)
	}
	return flags + a.keyRule() + " &* +@all"
}

func (a account) keyRule() string {
	if a.keys == noKeys {
		return ""
	}
	return " ~" + a.keys
}

func isWithin(keys, other string) bool { return keys == noKeys || other == "*" || keys == other }

// keysLeft returns what remains of the current keys if an edit from before to line only removes.
func keysLeft(current, before, line string) string {
	overlaps := isWithin(current, before) || isWithin(before, current)
	switch {
	case isWithin(before, line) || !overlaps || isWithin(current, line):
		return current
	case isWithin(line, current):
		return line
	}
	return noKeys
}

// grant is something that a user can lose: "on", a password or a key pattern.
type grant struct{ user, what string }

func (a account) has(what string) bool {
	return what != "" && (what == a.password || what == a.keys || (what == "on" && a.on))
}

// lacking returns the grants of a that b does not have.
func (a account) lacking(user string, b account) (grants []grant) {
	for _, what := range []string{"on", a.password, a.keys} {
		if a.has(what) && !b.has(what) {
			grants = append(grants, grant{user, what})
		}
	}
	return grants
}

// accounts has users by name.
type accounts map[string]account

func (all accounts) put(name string, a account) {
	all[name] = a
	if a == (account{}) {
		delete(all, name)
	}
}

// text returns the accounts as an ACL file.
func (all accounts) text() string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(all)) {
		fmt.Fprintf(&b, "user %s %s\n", name, all[name].rules())
	}
	return b.String()
}

// clusterModel is what a cluster knows about credentials, and so what a backup has.
type clusterModel struct {
	users  accounts
	losses map[grant]int // how often each grant was lost
	// used has the values of requirepass that nodes have run with. revoked has those that a change of
	// default's password has ended, and the earlier passwords of default.
	used, revoked map[string]bool
	substitute    string // the requirepass that has replaced default's password on all nodes
}

func (c clusterModel) clone() clusterModel {
	return clusterModel{maps.Clone(c.users), maps.Clone(c.losses), maps.Clone(c.used), maps.Clone(c.revoked), c.substitute}
}

// nodeModel is a node's configuration, and what the node remembers of it.
type nodeModel struct {
	file        accounts
	requirepass string
	always      bool // aclfile-load

	isMember bool
	running  string        // the requirepass of the running process
	read     accounts      // the file as last loaded, saved or recorded; nil for a new node
	removed  map[grant]int // the loss of each grant that the file has removed
}

// credentialsModel is a cluster and its nodes.
type credentialsModel struct {
	clusterModel
	nodes []*nodeModel
}

// set changes a user.
func (m *credentialsModel) set(name string, next account) {
	was := m.users[name]
	for _, g := range was.lacking(name, next) {
		m.losses[g]++
	}
	m.users.put(name, next)
	if name == defaultUser && was.password != next.password {
		m.revoked[was.password] = true
		m.revokeRequirepass()
	}
}

func (m *credentialsModel) revokeRequirepass() {
	maps.Copy(m.revoked, m.used)
	m.substitute = ""
}

// setPassword is a command that sets a password, even the same one again.
func (m *credentialsModel) setPassword(name, password string) {
	next := m.users[name]
	next.password = password
	m.set(name, next)
	if name != defaultUser {
		return
	}

	m.revokeRequirepass()
	for _, n := range m.nodes {
		n.running = ""
	}
}

// own returns a node's requirepass if it is in effect. Even a revoked one is better than none.
func (m *credentialsModel) own(n *nodeModel) string {
	if m.revoked[n.running] && m.users[defaultUser].password != anyPassword {
		return ""
	}
	return n.running
}

// usersOn returns the users that a node accepts.
func (m *credentialsModel) usersOn(n *nodeModel) accounts {
	users := maps.Clone(m.users)
	first := users[defaultUser]
	first.password = cmp.Or(m.own(n), m.substitute, first.password)
	users[defaultUser] = first
	return users
}

// start starts a node.
func (m *credentialsModel) start(n *nodeModel) {
	hadOwn := n.running != "" && !m.revoked[n.running]
	n.isMember, n.running = true, n.requirepass
	switch {
	case n.always:
		m.load(n, true)
	case n.read == nil && len(m.users) > 1: // it has joined, or was restored
		n.read = maps.Clone(n.file)
	default:
		m.applyEdits(n)
	}

	hasOwn := n.running != "" && !m.revoked[n.running]
	if hasOwn {
		m.used[n.running] = true
	}
	if n.always || (hadOwn && !hasOwn) {
		m.returnToFile(n)
	}
	m.replaceIfOverridden()
}

// returnToFile makes default's stored password work again if the node's file lists it.
func (m *credentialsModel) returnToFile(n *nodeModel) {
	if n.file[defaultUser].password == m.users[defaultUser].password {
		m.substitute = ""
	}
}

// replaceIfOverridden replaces default's stored password once no node uses it.
func (m *credentialsModel) replaceIfOverridden() {
	var inUse []string
	everywhere := true
	for _, n := range m.nodes {
		switch {
		case !n.isMember:
		case n.running == "" || m.revoked[n.running]:
			everywhere = false
		default:
			inUse = append(inUse, n.running)
		}
	}

	stored := m.users[defaultUser].password
	if stored == "" || stored == anyPassword || len(inUse) == 0 || slices.Contains(inUse, m.substitute) {
		return
	}
	if everywhere || m.substitute != "" {
		m.substitute = slices.MinFunc(inUse, func(a, b string) int { return strings.Compare(hashOf(a), hashOf(b)) })
	}
}

// load replaces all users with those in a node's file.
func (m *credentialsModel) load(n *nodeModel, atStart bool) {
	isOpen := func(a account) bool { return a.on && a.password == anyPassword }
	for _, name := range append([]string{"ops"}, userNames...) {
		line := n.file[name]
		if name == defaultUser && atStart && isOpen(line) && isOpen(n.read[name]) {
			line.on, line.password = m.users[name].on, m.users[name].password
		}
		if line == (account{}) {
			m.removeLine(n, name)
		} else {
			m.set(name, line)
		}
		m.noteRemovals(n, name, nil)
	}
	n.read = maps.Clone(n.file)
}

// applyEdits applies the lines that have changed since the node last read its file.
func (m *credentialsModel) applyEdits(n *nodeModel) {
	for _, name := range append([]string{"ops"}, userNames...) {
		earlier := maps.Clone(m.losses)
		switch line := n.file[name]; {
		case line == n.read[name]:
		case line == account{}:
			m.removeLine(n, name)
			m.noteRemovals(n, name, nil)
		case m.applyEdit(n, name):
			m.noteRemovals(n, name, nil)
		default:
			m.noteRemovals(n, name, earlier)
		}
	}
	n.read = maps.Clone(n.file)
}

// removeLine deletes a user. default only loses the line's password, to the one that the node accepts.
func (m *credentialsModel) removeLine(n *nodeModel, name string) {
	if name != defaultUser {
		m.set(name, account{})
		return
	}

	next := m.users[name]
	if next.password == n.read[name].password && next.password != "" && next.password != anyPassword {
		next.password = cmp.Or(m.own(n), m.substitute)
		m.set(name, next)
	}
}

// applyEdit applies an added or changed line, and reports whether all of the edit was allowed.
func (m *credentialsModel) applyEdit(n *nodeModel, name string) bool {
	before, line, current := n.read[name], n.file[name], m.users[name]
	lostElsewhere := func(what string) bool { return m.losses[grant{name, what}] > n.removed[grant{name, what}] }
	working := current
	if name == defaultUser {
		working.password = cmp.Or(m.substitute, current.password)
	}
	isLost := func(what string) bool {
		return line.has(what) && !working.has(what) && (before.has(what) || lostElsewhere(what))
	}
	refuses := func(what string) bool { return isLost(what) && !before.has(what) }
	allowed := !refuses("on") && !refuses(line.password)
	newPassword := line.password != "" && line.password != current.password && !isLost(line.password)

	if current == (account{}) {
		if !newPassword && (isLost("on") || isLost(line.password) || isLost(line.keys)) {
			return false
		}
		m.set(name, line)
		return allowed && !refuses(line.keys)
	}

	next, isAdded := current, before == account{}
	if isAdded || line.on != before.on {
		next.on = line.on && !isLost("on")
	}
	switch {
	case line.keys == before.keys:
	case !isLost(line.keys) && (isAdded || isWithin(before.keys, current.keys)):
		next.keys = line.keys
	case isAdded:
		allowed = false
	default:
		next.keys = keysLeft(current.keys, before.keys, line.keys)
		allowed = allowed && isWithin(line.keys, next.keys)
	}

	repeated := refuses(line.password)
	isRemoved := current.password == before.password && !(repeated && lostElsewhere(current.password))
	isClosed := current.password == anyPassword && ((isAdded && !repeated) || (next.on && !current.on))
	switch {
	case newPassword:
		next.password = line.password
	case line.password != current.password && (isRemoved || isClosed):
		next.password = ""
		if name == defaultUser && next != line {
			next.password = m.substitute
		}
	}
	m.set(name, next)
	return allowed
}

// noteRemovals allows a later edit of the node's file to reverse this one, except for earlier losses.
func (m *credentialsModel) noteRemovals(n *nodeModel, name string, earlier map[grant]int) {
	before, line := n.read[name], n.file[name]
	if name == defaultUser {
		before, line = cmp.Or(before, initialDefault), cmp.Or(line, initialDefault)
	}
	for _, g := range before.lacking(name, line) {
		if m.losses[g] > earlier[g] {
			n.removed[g] = m.losses[g]
		}
	}
}
