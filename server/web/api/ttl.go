package api

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
)

// ttlScript runs an XADD, and sets the key's TTL if it has added an entry. MULTI cannot do that: its
// PEXPIRE would also run after a failed XADD, and expire a full queue or a key of another type. WATCH
// cannot predict a duplicate. A script also rejects a topic before any change.
//
// ARGV has the TTL, whether to detect duplicates, and the XADD. A duplicate returns an ID that is
// not above the stream's last ID. The script is in each log entry, so it is short.
const ttlScript = `local key, last = KEYS[1], ''
if not redis.acl_check_cmd('PEXPIRE', key, 1) then return {err = 'NOPERM no permission for PEXPIRE'} end
local function padded(id) return (id:gsub('%d+', function(n) return ('0'):rep(20 - #n) .. n end)) end
if ARGV[2] == '1' then
 local info = redis.pcall('XINFO', 'STREAM', key)
 if not info.err then last = padded(info[8]) elseif info.err ~= 'ERR no such key' then return info end
end
local id = redis.pcall(unpack(ARGV, 3))
if not id.err and (last == '' or padded(id) > last) then redis.call('PEXPIRE', key, ARGV[1]) end
return id`

const (
	// deniedExpire is the error of ttlScript's own check.
	deniedExpire errcode.Code = "NOPERM *for PEXPIRE"
	// maxTTL keeps PEXPIRE from overflowing after the entry was added.
	maxTTL = math.MaxInt64 / 2
	// maxFieldsWithTTL keeps an XADD below the 8000 values that Lua can unpack.
	maxFieldsWithTTL = 3900
)

// withTTL wraps the entry's XADD in ttlScript.
func (e *newEntry) withTTL(add command) (command, error) {
	switch {
	case e.ttl < 0 || e.ttl > maxTTL:
		return nil, invalid(fmt.Sprintf("ttl_ms must be between 1 and %d, or 0 to leave the TTL unchanged", int64(maxTTL)))
	case len(e.fields) > maxFieldsWithTTL:
		return nil, invalid(fmt.Sprintf("with ttl_ms, an entry can have at most %d fields", maxFieldsWithTTL))
	}
	// Testing the producer, not the key, makes all entries of a batch need the same permissions.
	detects := "0"
	if e.producer != "" {
		detects = "1"
	}
	return slices.Concat(command{"EVAL", ttlScript, 1, e.stream, e.ttl, detects}, add), nil
}

// explainTTL rewords the errors of ttlScript for a caller who has sent no script. It returns other
// errors unchanged.
func explainTTL(err error) error {
	const remedy = ": ttl_ms needs +eval +xadd +pexpire, and with a producer +xinfo|stream"
	switch reply := redisconn.ReplyOf(err); {
	case errcode.Is(err, errcode.DeniedEval, deniedExpire):
		return redisconn.Error(reply + remedy)
	case errcode.Is(err, errcode.DeniedInScript):
		_, cause, _ := strings.Cut(reply, ": ")
		return redisconn.Error("NOPERM " + cause + remedy)
	case errcode.Is(err, errcode.TopicInScript):
		return redisconn.Error("ERR ttl_ms is not supported on a topic: limit the age of its entries with XQ.SET MAXAGE")
	}
	return err
}
