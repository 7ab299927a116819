package console_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/nodetest"
	"github.com/millrace-io/millrace/server/servertest"
)

// TopicConsole creates the topic of onTopic in the console of a node with four partitions.
func TopicConsole(t *testing.T) (*nodetest.Node, *servertest.Client, *servertest.Reader) {
	t.Parallel()
	p := startNode(t)
	r := p.Reader(t, "")
	r.Submits("/streams/make", "name=t&shards=4&field=k&group=g", "Created topic t with consumer group g.")
	return p, nodetest.Dial(t, p), r
}

func TestConsoleExplainsRejectedRequests(t *testing.T) {
	_, c, r := TopicConsole(t)
	for _, number := range []string{"nan", "inf", "-1", "1e30"} {
		r.Shows("/stream?key=t&entries="+number, "Invalid settings: \"")
	}
	c.Must(t, "ACL SETUSER default -xrange")
	r.Shows("/stream/export?key=t", "xrange")
}

func TestConsoleChangesATopic(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends its commands one at a time")
	_, c, r := TopicConsole(t)
	const policy = "XQ.SET t GROUP g ACKWAIT 600000 DEADLETTER 1 dead MAXINFLIGHT 1 PERSHARD"
	r.Shows("/stream?key=t&group=g&wait=600&times=1&dead=dead&most=1", policy)
	r.Submits("/group/policy?key=t&group=g", "wait=600&times=1&dead=dead&most=1", "Applied")
	r.Shows("/stream?key=t&group=g", "1 per shard", "These are the current settings.</p></td>")
	r.Shows("/stream?key=t&entries=&refuse=9", "XQ.SET t REFUSE 9 PERSHARD", "9 entries per shard")

	failed, waiting := c.Do(t, "XADD t * k 3"), c.Do(t, "XADD t * k 3")
	c.Must(t, "XRANGE t - +") // later entries get higher IDs
	done := c.Do(t, "XADD t * k 2")
	c.Must(t, "XREADGROUP GROUP g ann STREAMS t >")
	c.Must(t, fmt.Sprint("XACK t g ", done))
	for id, status := range map[any]string{failed: "consumer ann", waiting: "in shard 0, which has a lag of 1", done: "acknowledged or skipped"} {
		r.Shows(fmt.Sprint("/entry?key=t&id=", id), status)
	}
	c.Must(t, fmt.Sprint("XNACK t g FATAL IDS 1 ", failed))
	waittest.Until(t, "the overview lists the dead letter", func() bool { return strings.Contains(r.Open("/", nil), "has 1 dead letter") })
	r.Shows("/letters", "key=dead")
	r.Shows(fmt.Sprint("/job?key=t&group=g&id=", failed), ">Dead-lettered<")
	r.Submits("/letters/back?key=dead", "all=all", "Redrove 1 dead letter.")
	r.Submits("/group/pause?key=t&group=g", "", "Paused consumer group g.")
	r.Shows("/group?key=t&group=g", "Delivery is paused")
	r.Submits("/stream/add?key=t", "fields=k%3D1", "Added ")
	r.Submits("/stream/trim?key=t", "keep=1", "Trim the oldest 1 entry of t and keep 3?")
	r.Submits("/stream/trim?key=t", "keep=1&yes=1", "Trimmed 1 entry.")
	r.Submits("/stream/remove?key=t", "yes=1", "Deleted topic t with 3 entries")
	r.Shows("/stream?key=t", "There is no stream t")
}

func TestConsoleShowsATopicAsOneStream(t *testing.T) {
	_, c, r := TopicConsole(t)
	c.Expect(t, `CONFIG SET slowlog-log-slower-than 0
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
	if log := fmt.Sprint(c.Do(t, "SLOWLOG GET 128")); strings.Contains(log, "shard{") || !strings.Contains(log, "XADD t * k 3") {
		t.Errorf("SLOWLOG: %q", log)
	}
	r.Shows("/streams", "4 shards", `"Entries">3<`)
	r.Shows("/stream?key=t&text=k%3D2", "Matches: 1 · Scanned: 3", `"Partition">3<`, `"Owner"><bdi>ann<`)
	r.Shows("/group?key=t&group=g&at=2002-01-01T00:00", `"Owner"><bdi>ann<`, "2 entries would be redelivered")
	r.Shows("/groups", `"Lag">1<`, `"Pending">2<`, `"Consumers">1<`)
	r.Shows("/keys?by=memory")
	r.Shows("/find?text=t", "4 shards")
	r.Shows("/metrics", `redis_stream_length{db="db0",stream="t"} 3`, `millrace_topic_shards{db="db0",stream="t"} 4`, "millrace_streams_not_shown 0")
}
