//go:build !nohttp

package console_test

import (
	"fmt"
	"net/url"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/nodetest"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

// The console shows what keys of each type hold, in steps when that is much.
func TestConsoleShowsEveryType(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends its commands one at a time")
	p := nodetest.Start(t, vfs.NewMem(), servertest.OnHTTP("auto"))
	c := nodetest.Dial(t, p)
	for i := range 150 {
		c.Do(t, fmt.Sprintf("RPUSH list element%d", i))
		c.Do(t, fmt.Sprintf("ZADD zset %d member%d", i, i))
	}
	c.Do(t, "HSET hash field value")
	c.Do(t, "SADD set <b>member")
	c.Do(t, "SET string text")
	c.Do(t, "SET \xff\x01 unreadable")
	c.Do(t, "XADD stream * f v")
	r := p.Reader(t, "")
	keys := r.Open("/keys", nil)
	for _, says := range []string{"6 keys other than", "150 elements", "sorted set", "1 field", "1 member", "4 bytes", "unreadable"} {
		r.Says(keys, says, true)
	}
	for path, says := range map[string]string{
		"/key?key=list": "element99", "/key?key=list&after=100": "element149", "/key?key=zset&after=100": "member149",
		"/key?key=hash": "<code>value</code>", "/key?key=set": "<code><b>member</code>", "/key?key=string": "<pre>text</pre>",
	} {
		r.Says(r.Open(path, nil), says, true)
	}
	r.Says(r.Open("/key?key=list", nil), "More elements", true)
	r.Says(r.Open("/key?key=list&after=100", nil), "More elements", false)
	r.Says(r.Open("/key?key=hash", nil), "<th>TTL", false)
	c.Do(t, "HEXPIRE hash 3600 FIELDS 1 field")
	r.Says(r.Open("/key?key=hash", nil), "<td>60 min</td>", true)
	r.Says(r.Open("/key?key=none", nil), "There is no key none", true)
}

func TestConsoleShowsWhatIsOnDisk(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends its commands one at a time")
	t.Parallel()
	mem := nodetest.Packed(t)
	mem.SetLimit(10 << 30)
	r := nodetest.Start(t, mem, servertest.ByHand, servertest.OnHTTP("127.0.0.1:0")).Reader(t, "")
	r.Says(r.Open("/", nil), "of cold entries", true)
	r.Says(r.Open("/stream?in="+url.QueryEscape("key=s"), nil), "until ID 1996", true)
}
