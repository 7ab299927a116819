//go:build !nohttp

package server

import (
	"fmt"
	"net/url"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
)

// The console shows what keys of each type hold, in steps when that is much.
func TestConsoleShowsEveryType(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends its commands one at a time")
	p := start(t, newDisk(), onHTTP("auto"))
	c := dial(t, p)
	for i := range 150 {
		c.do(t, fmt.Sprintf("RPUSH list element%d", i))
		c.do(t, fmt.Sprintf("ZADD zset %d member%d", i, i))
	}
	c.do(t, "HSET hash field value")
	c.do(t, "SADD set <b>member")
	c.do(t, "SET string text")
	c.do(t, "SET \xff\x01 unreadable")
	c.do(t, "XADD stream * f v")
	r := p.reader(t, "")
	keys := r.open("/keys", nil)
	for _, says := range []string{"6 keys other than", "150 elements", "sorted set", "1 field", "1 member", "4 bytes", "unreadable"} {
		r.says(keys, says, true)
	}
	for path, says := range map[string]string{
		"/key?key=list": "element99", "/key?key=list&after=100": "element149", "/key?key=zset&after=100": "member149",
		"/key?key=hash": "<code>value</code>", "/key?key=set": "<code><b>member</code>", "/key?key=string": "<pre>text</pre>",
	} {
		r.says(r.open(path, nil), says, true)
	}
	r.says(r.open("/key?key=list", nil), "More elements", true)
	r.says(r.open("/key?key=list&after=100", nil), "More elements", false)
	r.says(r.open("/key?key=hash", nil), "<th>TTL", false)
	c.do(t, "HEXPIRE hash 3600 FIELDS 1 field")
	r.says(r.open("/key?key=hash", nil), "<td>60 min</td>", true)
	r.says(r.open("/key?key=none", nil), "There is no key none", true)
}

func TestConsoleShowsWhatIsOnDisk(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends its commands one at a time")
	t.Parallel()
	mem := packed(t)
	mem.SetLimit(10 << 30)
	r := start(t, mem, byHand, onHTTP("127.0.0.1:0")).reader(t, "")
	r.says(r.open("/", nil), "of cold entries", true)
	r.says(r.open("/stream?in="+url.QueryEscape("key=s"), nil), "until ID 1996", true)
}
