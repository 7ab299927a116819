package server

import (
	"testing"
)

// callInScript is followed by a key and a command.
const callInScript = "EVAL return(redis.call(unpack(ARGV))) 1 "

func TestAbortNeedsPermissionForXDEL(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *process, c *client) {
		c.must(t, "XGROUP CREATE s g 0 MKSTREAM")
		for _, key := range []string{"s", "t"} {
			c.expect(t, runningJobs(t, c, key)(`
				ACL SETUSER ann reset on >x allkeys allcommands -xdel (+xdel ~other)
				ACL DRYRUN ann XQ.ABORT KEY #0 => no permissions
				AUTH ann x
				XQ.ABORT KEY #0 => ^NOPERM
				ACL SETUSER ann clearselectors
				XQ.ABORT KEY #0 => ^NOPERM .*'xdel'
				`+callInScript+`s XQ.ABORT s #0 => ACL failure .*'xdel'
				MULTI
				XQ.ABORT KEY #0 => ^NOPERM
				EXEC => EXECABORT
				ACL SETUSER ann +xdel -xq.abort
				XQ.ABORT KEY #0 => ^NOPERM .*'xq.abort'
				ACL SETUSER ann +xq.abort
				XQ.ABORT KEY #0 => ^.1.$`))
		}
	})
}
