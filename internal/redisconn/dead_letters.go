package redisconn

import (
	"fmt"
	"strings"
)

// DeniedKey is the reply to a command with a key that the user may not access.
const DeniedKey = "NOPERM No permissions to access a key"

// ExplainDeadLetterKey adds the keys to an error reply that is about a key but names none. The user
// may never have named the dead-letter stream, which has a default. access is what the command
// needs on that stream, such as "write". Other errors are returned unchanged.
func ExplainDeadLetterKey(err error, stream, deadLetters, access string) error {
	var remedy string
	reply := ReplyOf(err)
	switch {
	case reply == DeniedKey:
		remedy = "allow both keys with ACL SETUSER, the latter with " + access + " access"
	case strings.HasPrefix(reply, "CROSSSLOT"):
		remedy = "give both names the same hash tag"
	case strings.HasPrefix(reply, "WRONGTYPE Operation"):
		remedy = "one of these keys is not a stream"
	default:
		return err
	}
	return Error(fmt.Sprintf("%s: the request uses the stream %.200q and its dead-letter stream %.200q; %s", reply, stream, deadLetters, remedy))
}
