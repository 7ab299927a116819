package console_test

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server"
	"github.com/millrace-io/millrace/server/nodetest"
	"github.com/millrace-io/millrace/server/servertest"
)

// The console shows what keys of each type hold, in steps when that is much.
func TestConsoleShowsEveryType(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends its commands one at a time")
	p := startNode(t)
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
	r := nodetest.StartOn(t, server.Outside(mem), servertest.ByHand, servertest.OnHTTP("127.0.0.1:0")).Reader(t, "")
	r.Says(r.Open("/", nil), "of cold entries", true)
	r.Says(r.Open("/stream?in="+url.QueryEscape("key=s"), nil), "until ID 1996", true)
}

// With several partitions, SCAN may return more keys than its COUNT.
func TestConsoleListsEveryKeyOfSeveralPartitions(t *testing.T) {
	t.Parallel()
	p := startNode(t)
	const keys = 330
	c, r := nodetest.Dial(t, p), p.Reader(t, "")
	for i := range keys {
		c.Must(t, fmt.Sprintf("SET {k%d}:key v", i))
	}
	name, more := regexp.MustCompile(`<b><bdi>(.*?)</bdi>`), regexp.MustCompile(`href="([^"]*)">More keys`)
	for _, first := range []string{"/keys", "/keys?text=key"} {
		var listed []string
		for path, pages := first, 0; path != "" && pages < keys/50; pages++ {
			page := r.Open(path, nil)
			for _, match := range name.FindAllStringSubmatch(page, -1) {
				listed = append(listed, match[1])
			}
			path = ""
			if next := more.FindStringSubmatch(page); next != nil {
				path = next[1]
			}
		}
		slices.Sort(listed)
		if all, distinct := len(listed), len(slices.Compact(listed)); all != keys || distinct != keys {
			t.Errorf("%s lists %d keys, %d of them distinct; want %d", first, all, distinct, keys)
		}
	}
	r.Shows("/find?text=key", "}:key")
}

func TestConsoleFindsKeysInOtherDatabases(t *testing.T) {
	t.Parallel()
	p := startNode(t)
	c, r := nodetest.Dial(t, p), p.Reader(t, "")
	c.Must(t, "SELECT 1")
	c.Must(t, "SET elsewhere v")
	r.Shows("/keys", "elsewhere", "<b>db1</b>")
	r.Shows("/keys?db=0", "No keys in db0", `href="/keys?db=1"`)
	r.Shows("/find?text=elsew", "/key?db=1&key=elsewhere")
	c.Must(t, "SELECT 0")
	c.Must(t, "XADD stream * f v")
	r.Shows("/keys", "elsewhere")
}

func TestConsoleShowsValuesAsTheyAre(t *testing.T) {
	c, r := emptyConsole(t)
	long := strings.Repeat("x", 1497) + "end"
	c.Must(t, "HSET hash f "+long)
	c.Must(t, "RPUSH list "+long)
	c.Must(t, "SET string "+strings.Repeat(long, 50)+"last")
	showAll := regexp.MustCompile(`href="([^"#]*)[^"]*">Show all`)
	for key, end := range map[string]string{"hash": "end<", "list": "end<", "string": "last<"} {
		page := r.Open("/key?key="+key, nil)
		r.Says(page, "…<", true)
		if link := showAll.FindStringSubmatch(page); link == nil {
			t.Errorf("%s has no link to the whole value", key)
		} else {
			r.Shows(link[1], end)
		}
	}
	c.Must(t, "SET japanese "+strings.Repeat("語", 30))
	r.Shows("/keys?text=japanese", strings.Repeat("語", 26)+"…<")
	r.Open("/run", url.Values{"command": {`HSET lines f "a  b\n\tc\r"`}})
	r.Shows("/key?key=lines", "<code>a  b\n\tc\\x0d</code>")
}
