package commands

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/internal/state/keyspace"
)

// The keys of the replicated user history, from which a starting node learns that its configuration
// is outdated. A stamp is the log's time in milliseconds, in decimal, raised so that it increases with
// each change.
const (
	keyLatest     = "latest"       // the newest stamp
	keyLost       = "lost "        // and a grantID: the stamp at which the user last lost that grant
	keyChanged    = "changed"      // the stamp of the last change of the default user's passwords
	keyFirstUse   = "requirepass " // and a hash: the stamp at which a node first used that requirepass
	keyNode       = "node "        // and a node ID: the hash of that node's requirepass
	keySubstitute = "substitute"   // the hash of the requirepass that has replaced the stored passwords
)

// maxUserHistory is the number of keys above which the oldest tenth of the lost grants is forgotten.
const maxUserHistory = 100_000

// grants are the parts of a user's rules that can be lost separately. They are split as text, because
// replicas with different command tables must agree on them.
type grants struct {
	on          bool
	passwords   []string // "nopass", or "#" and a hash for each
	permissions string   // all other rules; empty if the user does not exist
}

// initialRules are the rules of the default user while the state has none.
const initialRules = "on nopass sanitize-payload ~* &* +@all"

// grantsOf splits a user's rules, which are in the form of ACL LIST.
func grantsOf(name, rules string) (g grants) {
	if name == DefaultUser && rules == "" {
		rules = initialRules
	}

	var others []string
	for word := range strings.SplitSeq(strings.TrimPrefix(rules, forAllNodes), " ") {
		switch {
		case word == "on" || word == "off":
			g.on = word == "on"
		case word == "nopass" || strings.HasPrefix(word, "#"):
			g.passwords = append(g.passwords, word)
		default:
			others = append(others, word)
		}
	}
	slices.Sort(g.passwords)
	g.permissions = strings.Join(others, " ")
	return g
}

// all returns each grant as a rule, or as several for the permissions.
func (g grants) all() []string {
	all := slices.Clone(g.passwords)
	if g.on {
		all = append(all, "on")
	}
	if g.permissions != "" {
		all = append(all, g.permissions)
	}
	return all
}

// needsPassword reports whether the user has passwords, as opposed to none or nopass.
func (g grants) needsPassword() bool { return len(g.passwords) > 0 && g.passwords[0] != "nopass" }

// without returns the elements of list that are not in removed.
func without(list, removed []string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(s string) bool { return slices.Contains(removed, s) })
}

// grantID identifies a grant of a user, in 32 characters.
func grantID(name, grant string) string {
	sum := sha256.Sum256([]byte(name + " " + grant))
	return hex.EncodeToString(sum[:16])
}

// formerPasswordKey is the key of a password that was removed from the default user. Unlike the key
// of that grant, it is not set if the user is only disabled.
func formerPasswordKey(password string) string { return keyLost + grantID("", password) }

// userHistory reads the user history.
type userHistory struct{ keyspace.UserHistory }

// stamp returns the stamp at a key, or 0.
func (h userHistory) stamp(key string) int64 {
	stamp, _ := strconv.ParseInt(h.Get(key), 10, 64)
	return stamp
}

// revokes reports whether the default user's passwords were changed after a hash was first used, as a
// requirepass or as a stored password.
func (h userHistory) revokes(hash string) bool {
	first := h.stamp(keyFirstUse + hash)
	return h.Get(formerPasswordKey("#"+hash)) != "" || (first != 0 && first <= h.stamp(keyChanged))
}

// password returns the hash at a key, or "" if that password is revoked.
func (h userHistory) password(key string) string {
	hash := h.Get(key)
	if hash == "" || h.revokes(hash) {
		return ""
	}
	return hash
}

// nextStamp returns a stamp that is later than all in the history, and records it as the newest.
func (m *Machine) nextStamp() string {
	latest := userHistory{m.state.UserHistory()}.stamp(keyLatest)
	stamp := strconv.FormatInt(max(m.time, latest+1), 10)
	m.state.SetUserHistory(keyLatest, stamp)
	return stamp
}

// recordLosses adds the grants that a change takes from a user to the history.
func (m *Machine) recordLosses(c UserChange, stamp string) {
	was, next := grantsOf(c.Name, c.Was), grantsOf(c.Name, c.Rules)
	for _, grant := range without(was.all(), next.all()) {
		m.state.SetUserHistory(keyLost+grantID(c.Name, grant), stamp)
	}
	if c.Name != DefaultUser {
		return
	}

	if strings.HasPrefix(c.Rules, forAllNodes) || !slices.Equal(was.passwords, next.passwords) {
		m.state.SetUserHistory(keyChanged, stamp)
	}
	for _, password := range without(was.passwords, next.passwords) {
		m.state.SetUserHistory(formerPasswordKey(password), stamp)
	}
}

// trimUserHistory keeps the history within maxUserHistory.
func (m *Machine) trimUserHistory() {
	h := userHistory{m.state.UserHistory()}
	if h.Len() <= maxUserHistory {
		return
	}

	type loss struct {
		key   string
		stamp int64
	}
	var losses []loss
	for key := range h.Keys() {
		if strings.HasPrefix(key, keyLost) {
			losses = append(losses, loss{key, h.stamp(key)})
		}
	}
	slices.SortStableFunc(losses, func(a, b loss) int { return cmp.Compare(a.stamp, b.stamp) })

	excess := h.Len() - maxUserHistory*9/10
	for _, l := range losses[:min(excess, len(losses))] {
		m.state.SetUserHistory(l.key, "")
	}
}
