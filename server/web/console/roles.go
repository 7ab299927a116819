package console

import (
	"strings"

	"github.com/millrace-io/millrace/internal/display"
)

// role is a named set of permissions. Rules holds its ACL SETUSER command rules.
type role struct{ ID, Says, Rules string }

// roles lists the roles that the form offers. The page also uses them to describe users.
var roles = []role{
	{"write", "read and write streams", "-@all +@stream +@transaction +@connection -@dangerous"},
	{"work", "consume streams (read and acknowledge)", "-@all +@stream -@write +xreadgroup +xack +xnack +xclaim +xautoclaim +xq.ack +xq.nack +xq.touch " +
		"+xgroup|create +xgroup|createconsumer +xgroup|delconsumer +@transaction +@connection -@dangerous"},
	{"look", "read-only", "-@all +@read +@connection -@dangerous +info +pubsub +millrace|history +millrace|overview +millrace|streams"},
	{fullAccess, "full access, including users and nodes", "+@all"},
}

// fullAccess is the role that also grants all keys and channels.
const fullAccess = "all"

// role returns the role that the user's rules match.
func (u user) role() (role, bool) {
	for _, r := range roles {
		if string(u.Commands) == r.Rules {
			return r, r.ID != fullAccess || (u.AllKeys() && u.Channels == "&*")
		}
	}
	return role{}, false
}

// Label returns the role's description, capitalized for a list.
func (r role) Label() string { return strings.ToUpper(r.Says[:1]) + r.Says[1:] }

// May describes what the user may do. It returns "" if the user's rules match no role.
func (u user) May() string {
	if !u.On {
		return "none (disabled)"
	}
	if u.Commands == "-@all" || u.Commands == "" {
		return "none"
	}
	if r, ok := u.role(); ok {
		return r.Says
	}
	return ""
}

// Rules returns the command rules without the leading -@all.
func (u user) Rules() string { return strings.TrimPrefix(u.Commands.String(), "-@all ") }

// AllKeys reports whether the user may use all keys.
func (u user) AllKeys() bool {
	for _, k := range u.Patterns() {
		if k == "*" {
			return true
		}
	}
	return false
}

// Patterns returns the key patterns that the user may access. Read-only and write-only patterns keep their prefix.
func (u user) Patterns() []display.Text {
	var all []display.Text
	for k := range strings.FieldsSeq(string(u.Keys)) {
		all = append(all, display.Text(strings.TrimPrefix(k, "~")))
	}
	return all
}
