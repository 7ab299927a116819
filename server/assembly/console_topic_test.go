package assembly

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/server/servertest"
)

func (p *process) reader(t *testing.T, login string) *servertest.Reader {
	t.Helper()
	return servertest.NewReader(t, p.http.addr(), login)
}

func TestConsoleShowsATopicAsOneStream(t *testing.T) {
	t.Parallel()
	p := start(t, newDisk(), servertest.OnHTTP("auto"), servertest.InPartitions(4))
	c, r := dial(t, p), p.reader(t, "")
	r.Submits("/streams/make", "name=t&shards=4&field=k&group=g", "Created topic t with consumer group g.")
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
	if kept, _ := p.collector.Streams.Tracked(); len(kept) != 2 || kept[0].Name != "t" || kept[0].AddedEver != 3 {
		t.Errorf("the history records %+v", kept)
	}
}
