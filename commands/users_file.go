//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package commands

import (
	"errors"
	"fmt"
	"strings"

	"github.com/millrace-io/millrace/internal/clients/acl"
)

// parseFile returns the rules of each user in an ACL file, which has one line "user name rule ..." per user, and may have comments. As
// in Redis, all problems are reported in a single error.
func (u *Users) parseFile(file, text string) (map[string]string, error) {
	users := make(map[string]string)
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

func (u *Users) parseLine(users map[string]string, words []string) (errMsg string) {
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
