package redisimport

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
)

// usersOf returns the ACL rules of all users except default, by name, and what the import can't copy. The node keeps its own default
// user, because the rules of that user in Redis could lock the import out.
func usersOf(ctx context.Context, c *client) (users map[string][]string, skipped Skipped) {
	users, skipped = map[string][]string{}, Skipped{}
	lines, err := c.do(ctx, "ACL", "LIST").StringSlice()
	if err != nil && !hasCode(err, errcode.Err) { // Redis before version 6 has no users
		skipped.add("user list, which cannot be read ("+err.Error()+")", nil)
	}
	for _, line := range lines {
		words := strings.Fields(line) // user NAME rule...
		switch {
		case len(words) < 2:
		case words[1] != "default":
			users[words[1]] = words[2:]
		case isRestricted(words[2:]):
			rules := slices.DeleteFunc(words[2:], func(rule string) bool { return rule[0] == '#' || rule == "nopass" })
			skipped.add("default user with restrictions: apply them with ACL SETUSER default "+strings.Join(rules, " "), nil)
		}
	}
	return users, skipped
}

// isRestricted reports whether a user with these rules has less than full access.
func isRestricted(rules []string) bool {
	for _, needed := range []string{"on", "~*", "+@all"} {
		if !slices.Contains(rules, needed) {
			return true
		}
	}
	return slices.ContainsFunc(rules, func(rule string) bool { return rule[0] == '-' || rule == "resetchannels" })
}

// copyUsers copies the users of all masters, and returns what was skipped.
func copyUsers(ctx context.Context, shards []*shard) (Skipped, error) {
	users, skipped := map[string][]string{}, Skipped{}
	for _, s := range shards {
		own, left := usersOf(ctx, s.source)
		maps.Copy(skipped, left)
		for name, rules := range own {
			if first, known := users[name]; !known {
				users[name] = rules
			} else if !slices.Equal(first, rules) {
				skipped.add("users with different ACL rules on "+s.master.String(), []byte(name))
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(users)) {
		err := shards[0].node.do(append(call{"ACL", "SETUSER", name, "reset"}, toAny(users[name])...)...).Err()
		if redisconn.IsReply(err) {
			skipped.add("users ("+err.Error()+")", []byte(name))
		} else if err != nil {
			return nil, err
		}
	}
	return skipped, nil
}
