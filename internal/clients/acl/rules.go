//lint:file-ignore ST1005 Clients compare these texts: they are as Redis has them.

package acl

import (
	"errors"
	"slices"
	"strings"
)

// Errors for invalid rules, with the same text as in Redis.
var (
	errSyntax      = errors.New("Syntax error")
	errUnknownName = errors.New("Unknown command or category name in ACL")
	errNoPassword  = errors.New("The password you are trying to remove from the user does not exist")
	errHash        = errors.New("The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters")
	errFirstArg    = errors.New("Allowing first-arg of a subcommand is not supported")
	errAllKeys     = errors.New("Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have any effect. " +
		"Try 'resetkeys' to start with an empty list of patterns")
	errAllChannels = errors.New("Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not have any effect. " +
		"Try 'resetchannels' to start with an empty list of channels")
)

// errDatabases rejects Valkey's per-database rules. Ignoring them would grant more access than intended.
var errDatabases = errors.New("Millrace cannot restrict a user to specific databases: use key patterns, or -select")

// RuleError is returned for a rule that can't be applied.
type RuleError struct {
	Rule   string
	Reason error
}

func (e *RuleError) Error() string {
	return "Error in ACL SETUSER modifier '" + e.Rule + "': " + e.Reason.Error()
}

// ParenthesisError is returned for a selector without a closing parenthesis.
type ParenthesisError struct{ Start string }

func (e *ParenthesisError) Error() string {
	return "Unmatched parenthesis in acl selector starting at '" + e.Start + "'."
}

// With returns a copy of the user with the rules applied in order. If any rule is invalid, none is applied.
func (u *User) With(c Catalog, rules ...string) (*User, error) {
	rules, err := joinSelectors(rules)
	if err != nil {
		return nil, err
	}
	n := u.clone()
	for _, rule := range rules {
		if err := n.apply(c, rule); err != nil {
			return nil, &RuleError{rule, err}
		}
	}
	return n, nil
}

// Parse restores a user from the output of String. It ignores commands and categories that are not in the catalog, because they may
// come from another version.
func Parse(c Catalog, text string) (*User, error) {
	return New().With(lenient{c}, Words(text)...)
}

// joinSelectors joins a selector that spans several arguments, from "(" to ")", into one rule.
func joinSelectors(rules []string) (joined []string, err error) {
	open := -1
	for i, rule := range rules {
		switch {
		case open < 0 && strings.HasPrefix(rule, "(") && !strings.HasSuffix(rule, ")"):
			open = i
		case open < 0:
			joined = append(joined, rule)
		case strings.HasSuffix(rule, ")"):
			joined = append(joined, strings.Join(rules[open:i+1], " "))
			open = -1
		}
	}
	if open >= 0 {
		return nil, &ParenthesisError{rules[open]}
	}
	return joined, nil
}

// apply applies one rule to the user. After an error, the user must be discarded.
func (u *User) apply(c Catalog, rule string) error {
	if rule == "" {
		return nil
	}
	switch strings.ToLower(rule) {
	case "on", "off":
		u.on = len(rule) == len("on")
	case "skip-sanitize-payload", "sanitize-payload":
		u.skipSanitize = len(rule) == len("skip-sanitize-payload")
	case "nopass", "resetpass":
		u.passwords, u.anyPass = nil, len(rule) == len("nopass")
	case "clearselectors":
		u.selectors = u.selectors[:1]
	case "reset":
		*u = *New()
	default:
		return u.applyOther(c, rule)
	}
	return nil
}

func (u *User) applyOther(c Catalog, rule string) error {
	switch rule[0] {
	case '>', '#', '<', '!':
		return u.applyPassword(rule[0], rule[1:])
	case '(':
		if !strings.HasSuffix(rule, ")") {
			return errSyntax
		}
		var s selector
		for _, inner := range Words(rule[1 : len(rule)-1]) {
			if strings.HasSuffix(inner, ")") {
				return errSyntax // the user could not be parsed back from String, because this parenthesis would close the selector
			}
			if err := s.apply(c, inner); err != nil {
				return err
			}
		}
		u.selectors = append(u.selectors, s)
		return nil
	}
	return u.selectors[0].apply(c, rule)
}

// IsPassword reports whether a rule adds or removes a password.
func IsPassword(rule string) bool { return rule != "" && strings.ContainsRune("><#!", rune(rule[0])) }

// IsAboutPasswords reports whether a rule may change the user's passwords.
func IsAboutPasswords(rule string) bool {
	return IsPassword(rule) || slices.Contains([]string{"nopass", "resetpass", "reset"}, strings.ToLower(rule))
}

// IsPublic reports whether a rule, or part of a selector, cannot contain a password: it is a keyword, a key pattern, a channel pattern
// or an existing command.
func IsPublic(c Catalog, rule string) bool {
	if !strings.HasPrefix(rule, "(") && !strings.HasSuffix(rule, ")") {
		return isPublic(c, rule)
	}
	return !slices.ContainsFunc(Words(strings.Trim(rule, "()")), func(word string) bool { return !isPublic(c, word) })
}

func isPublic(c Catalog, rule string) bool {
	if rule == "" || slices.Contains(publicWords, strings.ToLower(rule)) {
		return true
	}
	switch rule[0] {
	case '~', '%', '&':
		return true
	case '+', '-':
		return new(commandSet).apply(c, rule[0] == '+', rule[1:]) == nil
	}
	return false
}

var publicWords = []string{
	"on", "off", "nopass", "resetpass", "reset", "clearselectors", "allkeys", "resetkeys", "allchannels", "resetchannels", "allcommands", "nocommands",
	"+@all", "-@all", "sanitize-payload", "skip-sanitize-payload", "alldbs",
}

// applyPassword adds a password (">", "#") or removes it ("<", "!").
func (u *User) applyPassword(sign byte, text string) error {
	hash := text
	if sign == '>' || sign == '<' {
		hash = hashOf([]byte(text))
	} else if len(text) != 64 || strings.Trim(text, "0123456789abcdef") != "" {
		return errHash
	}
	at := slices.Index(u.passwords, hash)
	if sign == '>' || sign == '#' {
		u.anyPass = false
		if at < 0 {
			u.passwords = append(u.passwords, hash)
		}
		return nil
	}
	if at < 0 {
		return errNoPassword
	}
	u.passwords = slices.Delete(u.passwords, at, at+1)
	return nil
}
