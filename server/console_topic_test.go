//go:build !nohttp

package server

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// topicConsole creates the topic of onTopic in the console of a node with four partitions.
func topicConsole(t *testing.T) (*process, *client, *reader) {
	t.Parallel()
	p := start(t, newDisk(), onHTTP("auto"), inPartitions(4))
	r := p.reader(t, "")
	r.submits("/streams/make", "name=t&shards=4&field=k&group=g", "Created topic t with consumer group g.")
	return p, dial(t, p), r
}

// shows checks that a page has the texts, and no key of a shard.
func (r *reader) shows(path string, texts ...string) {
	r.t.Helper()
	page := r.open(path, nil)
	r.says(page, "shard{", false)
	for _, text := range texts {
		r.says(page, text, true)
	}
}

// submits checks the result of an action.
func (r *reader) submits(path, form, text string) {
	r.t.Helper()
	values, err := url.ParseQuery(form + "&to=/terminal")
	if err != nil {
		r.t.Fatal(err)
	}
	r.says(r.open(path, values), text, true)
}

func TestConsoleShowsATopicAsOneStream(t *testing.T) {
	p, c, r := topicConsole(t)
	c.expect(t, `CONFIG SET slowlog-log-slower-than 0
		XQ.SET t GROUP g ACKWAIT 600000 EXCLUSIVE
		XADD t * k 3
		XADD t * k 2
		XREADGROUP GROUP g ann STREAMS t >
		XADD t * k 1
		XADD plain * k 1
		XADD plain * k 1
		MILLRACE COUNT t - + => 3
		MILLRACE STREAMS BY entries COUNT 1 => "name":"t","length":3.*"streams_in_all":2
		MILLRACE STREAMS BY entries SKIP 1 => "streams":..."?database":0,"name":"plain"`)
	if log := fmt.Sprint(c.do(t, "SLOWLOG GET 128")); strings.Contains(log, "shard{") || !strings.Contains(log, "XADD t * k 3") {
		t.Errorf("SLOWLOG: %q", log)
	}
	r.shows("/streams", "4 shards", `"Entries">3<`)
	r.shows("/stream?key=t&text=k%3D2", "Matches: 1 · Scanned: 3", `"Partition">3<`, `"Owner"><bdi>ann<`)
	r.shows("/group?key=t&group=g&at=2002-01-01T00:00", `"Owner"><bdi>ann<`, "2 entries would be redelivered")
	r.shows("/groups", `"Lag">1<`, `"Pending">2<`, `"Consumers">1<`)
	r.shows("/keys?by=memory")
	r.shows("/find?text=t", "4 shards")
	r.shows("/metrics", `redis_stream_length{db="db0",stream="t"} 3`, `millrace_topic_shards{db="db0",stream="t"} 4`, "millrace_streams_not_shown 0")
	if kept, _ := p.collector.Streams.Tracked(); len(kept) != 2 || kept[0].Name != "t" || kept[0].AddedEver != 3 {
		t.Errorf("the history records %+v", kept)
	}
}

func TestConsoleExplainsRejectedRequests(t *testing.T) {
	_, c, r := topicConsole(t)
	for _, number := range []string{"nan", "inf", "-1", "1e30"} {
		r.shows("/stream?key=t&entries="+number, "Invalid settings: \"")
	}
	c.must(t, "ACL SETUSER default -xrange")
	r.shows("/stream/export?key=t", "xrange")
}

func TestConsoleChangesATopic(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends its commands one at a time")
	_, c, r := topicConsole(t)
	const policy = "XQ.SET t GROUP g ACKWAIT 600000 DEADLETTER 1 dead MAXINFLIGHT 1 PERSHARD"
	r.shows("/stream?key=t&group=g&wait=600&times=1&dead=dead&most=1", policy)
	r.submits("/group/policy?key=t&group=g", "command="+policy, "Applied")
	r.shows("/stream?key=t&group=g", "1 per shard", "These are the current settings.</p></td>")
	r.shows("/stream?key=t&entries=&refuse=9", "XQ.SET t REFUSE 9 PERSHARD", "9 entries per shard")

	failed, waiting := c.do(t, "XADD t * k 3"), c.do(t, "XADD t * k 3")
	c.must(t, "XRANGE t - +") // later entries get higher IDs
	done := c.do(t, "XADD t * k 2")
	c.must(t, "XREADGROUP GROUP g ann STREAMS t >")
	c.must(t, fmt.Sprint("XACK t g ", done))
	for id, status := range map[any]string{failed: "consumer ann", waiting: "in shard 0, which has a lag of 1", done: "acknowledged or skipped"} {
		r.shows(fmt.Sprint("/entry?key=t&id=", id), status)
	}
	c.must(t, fmt.Sprint("XNACK t g FATAL IDS 1 ", failed))
	waittest.Until(t, "the overview lists the dead letter", func() bool { return strings.Contains(r.open("/", nil), "has 1 dead letter") })
	r.shows("/letters", "key=dead")
	r.shows(fmt.Sprint("/job?key=t&group=g&id=", failed), ">Dead-lettered<")
	r.submits("/letters/back?key=dead", "all=all", "Redrove 1 dead letter.")
	r.submits("/group/pause?key=t&group=g", "", "Paused consumer group g.")
	r.shows("/group?key=t&group=g", "Delivery is paused")
	r.submits("/stream/add?key=t", "fields=k%3D1", "Added ")
	r.submits("/stream/trim?key=t", "keep=1", "Trim the oldest 1 entry of t and keep 3?")
	r.submits("/stream/trim?key=t", "keep=1&yes=1", "Trimmed 1 entry.")
	r.submits("/stream/remove?key=t", "yes=1", "Deleted topic t with 3 entries")
	r.shows("/stream?key=t", "There is no stream t")
}
