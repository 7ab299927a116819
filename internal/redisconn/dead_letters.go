package redisconn

import (
	"fmt"

	"github.com/millrace-io/millrace/internal/errcode"
)

// ExplainDeadLetterKey adds the keys to an error reply that is about a key but names none. The user
// may never have named the dead-letter stream, which has a default. access is what the command
// needs on that stream, such as "write". Other errors are returned unchanged.
func ExplainDeadLetterKey(err error, stream, deadLetters, access string) error {
	var remedy string
	reply := ReplyOf(err)
	switch {
	case errcode.Is(err, errcode.DeniedKey):
		remedy = "allow both keys with ACL SETUSER, the latter with " + access + " access"
	case errcode.Is(err, errcode.CrossSlot):
		remedy = "give both names the same hash tag"
	case errcode.Is(err, errcode.WrongTypeUnnamed):
		remedy = "one of these keys is not a stream"
	default:
		return err
	}
	return Error(fmt.Sprintf("%s: the request uses the stream %.200q and its dead-letter stream %.200q; %s", reply, stream, deadLetters, remedy))
}
