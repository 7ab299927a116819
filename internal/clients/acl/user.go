package acl

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"slices"
	"strings"
)

// User holds a user's permissions and credentials. It is immutable.
type User struct {
	on           bool
	anyPass      bool     // nopass: any password is accepted
	skipSanitize bool     // skip-sanitize-payload, which is reported but has no effect
	passwords    []string // hashes as 64 hex digits
	// selectors are alternatives: a command is allowed if any of them allows it. The first is the root selector, which holds the rules
	// outside parentheses.
	selectors []selector
}

// New returns a user with no permissions.
func New() *User { return &User{selectors: []selector{{}}} }

// Initial returns the initial default user, which has all permissions and needs no password.
func Initial(c Catalog) *User {
	u, err := New().With(c, "on", "nopass", "~*", "&*", "+@all")
	if err != nil {
		panic(err) // these rules name no command that could be missing
	}
	return u
}

func (u *User) clone() *User {
	n := *u
	n.passwords = slices.Clone(u.passwords)
	n.selectors = make([]selector, len(u.selectors))
	for i := range u.selectors {
		n.selectors[i] = u.selectors[i].clone()
	}
	return &n
}

// Without returns the user with the given commands denied, regardless of its rules. Names that are not in the catalog are ignored.
func (u *User) Without(c Catalog, commands []string) *User {
	if len(commands) == 0 {
		return u
	}
	n := u.clone()
	for i := range n.selectors {
		for _, name := range commands {
			if cmd, ok := c.Command(name); ok {
				n.selectors[i].commands.change(cmd.Numbers, false, cmd.Name)
			}
		}
	}
	return n
}

// On reports whether clients may log in as the user.
func (u *User) On() bool { return u.on }

// Open reports whether a client may log in with any password.
func (u *User) Open() bool { return u.on && u.anyPass }

// AnyPassword reports whether the user has the flag nopass.
func (u *User) AnyPassword() bool { return u.anyPass }

// Unlimited reports whether the user has all permissions. It is cheap to call.
func (u *User) Unlimited() bool { return u.selectors[0].unlimited() }

// Accepts reports whether a client may log in with the password. The comparison runs in constant time.
func (u *User) Accepts(password []byte) bool {
	given, match := []byte(hashOf(password)), 0
	for _, p := range u.passwords {
		match |= subtle.ConstantTimeCompare([]byte(p), given)
	}
	return u.on && (u.anyPass || match == 1)
}

func hashOf(password []byte) string {
	sum := sha256.Sum256(password)
	return hex.EncodeToString(sum[:])
}

// Flags returns the flags of the user, such as on, off and nopass.
func (u *User) Flags() []string {
	flags := []string{"off"}
	if u.on {
		flags[0] = "on"
	}
	if u.anyPass {
		flags = append(flags, "nopass")
	}
	if u.skipSanitize {
		return append(flags, "skip-sanitize-payload")
	}
	return append(flags, "sanitize-payload")
}

// Passwords returns the password hashes in hex.
func (u *User) Passwords() []string { return u.passwords }

// Selectors describes the user's selectors, starting with the root selector.
func (u *User) Selectors() []Description {
	all := make([]Description, len(u.selectors))
	for i := range u.selectors {
		all[i] = u.selectors[i].describe()
	}
	return all
}

// String returns the rules that define the user, as shown by ACL LIST.
func (u *User) String() string { return u.text(u.passwords) }

// Rights is like String, but omits the passwords.
func (u *User) Rights() string { return u.text(nil) }

func (u *User) text(passwords []string) string {
	words := u.Flags()
	for _, hash := range passwords {
		words = append(words, "#"+hash)
	}
	for i := range u.selectors {
		text := u.selectors[i].String()
		if i > 0 {
			text = "(" + text + ")"
		}
		words = append(words, text)
	}
	return strings.Join(words, " ")
}
