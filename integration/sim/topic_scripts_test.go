package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/history"
	"github.com/millrace-io/millrace/integration/chaos/workload"
	"github.com/millrace-io/millrace/internal/state/topic"
)

// The topic of the scripted tests. With three partitions, the first has shard 0, the second the name and the shards 1 and 2, and the third
// shard 3.
const (
	createTopic = "XQ.TOPIC c SHARDS 4 KEY k"
	topicShards = 4
)

func threePartitions(w *world) { w.parts = 3 }

// valueIn returns a value of KEY that belongs to a shard.
func valueIn(shard int) string {
	for i := 0; ; i++ {
		if value := fmt.Sprint(i); (topic.Spec{Shards: topicShards}).ShardOfValue([]byte(value)) == shard {
			return value
		}
	}
}

// expect returns a step that runs a command. want is the reply, or the code of the error.
func (w *world) expect(node int, line, want string) func() error {
	return func() error {
		c, err := w.connect(node)
		if err != nil {
			return err
		}
		defer c.Close()
		c.patience = time.Minute
		reply, err := workload.One(c, strings.Fields(line)...)
		if err == nil && fmt.Sprint(reply) == want || err != nil && strings.HasPrefix(err.Error(), want+" ") {
			return nil
		}
		return fmt.Errorf("node %d: %s: got %v (%v), want %s", node, line, reply, err, want)
	}
}

// addsTo returns a step that adds an entry to each of the shards. As KEY, the field other would select another shard.
func (w *world) addsTo(node int, shards ...int) func() error {
	return func() error {
		for _, shard := range shards {
			reply, err := w.ask(node, "XADD", "c", "*", "k", valueIn(shard), "other", valueIn((shard+1)%topicShards))
			id, _ := history.ParseID(fmt.Sprint(reply))
			if err != nil || workload.ShardOf(id) != shard {
				return fmt.Errorf("node %d: XADD to shard %d: got %v (%v)", node, shard, reply, err)
			}
		}
		return nil
	}
}

func (w *world) addsWithoutKey(node int) func() error {
	return func() (err error) {
		for i := 0; err == nil && i < topicShards; i++ {
			_, err = w.ask(node, "XADD", "c", "*", "f", "v")
		}
		return err
	}
}

// readIDs returns the IDs in the reply to an XREAD or XREADGROUP.
func (w *world) readIDs(node int, line string) (ids []string, err error) {
	reply, err := w.ask(node, strings.Fields(line)...)
	if streams, _ := reply.([]any); len(streams) > 0 {
		for _, e := range streams[0].([]any)[1].([]any) {
			ids = append(ids, e.([]any)[0].(string))
		}
	}
	return ids, err
}

// delivers returns a step in which a consumer of the group g receives n entries. It does not acknowledge them.
func (w *world) delivers(node int, consumer string, n int) func() error {
	return func() error {
		var all []string
		for {
			ids, err := w.readIDs(node, "XREADGROUP GROUP g "+consumer+" BLOCK 1000 STREAMS c >")
			all = append(all, ids...)
			if err == nil && len(all) == n {
				return nil
			}
			if len(ids) == 0 {
				return fmt.Errorf("node %d: %s received %v (%v), want %d entries", node, consumer, all, err, n)
			}
		}
	}
}

// isEmpty waits until a node has no keys. Unlike DBSIZE, the digest includes shards.
func (w *world) isEmpty(node int) error {
	return w.until(resumeIn, w.expect(node, "DEBUG DIGEST", strings.Repeat("0", 40)))
}

// awaitSkew waits until the clocks of the partitions, which slowly follow those of their leaders, differ by two seconds.
func (w *world) awaitSkew() error {
	return w.until(resumeIn, func() error {
		time.Sleep(time.Second)
		w.skewLeaders()
		var times []uint64
		for shard := range topicShards {
			reply, err := w.ask(0, "XADD", "clock{"+valueIn(shard)+"}", "MAXLEN", "0", "*", "f", "v")
			if err != nil {
				return err
			}
			id, _ := history.ParseID(reply.(string))
			times = append(times, id.Ms)
		}
		if slices.Max(times)-slices.Min(times) < 1900 {
			return fmt.Errorf("the clocks of the partitions are too close: %v", times)
		}
		return nil
	})
}

// A reader that has passed an entry of the fastest clock still receives the later entries of the other shards.
func TestTopicCursorSurvivesClockSkew(t *testing.T) {
	prepare := func(w *world) {
		threePartitions(w)
		w.skewClocks()
	}
	inCluster(t, prepare, func(w *world) []func() error {
		all, cursor := []func() error{w.awaitSkew, w.expect(0, createTopic, "OK")}, "0"
		for i := range 2 * topicShards {
			all = append(all, w.addsTo(i%nodes, i%topicShards), func() error {
				ids, err := w.readIDs((i+1)%nodes, "XREAD STREAMS c "+cursor)
				if len(ids) != 1 {
					return fmt.Errorf("XREAD after %s returned %v (%v), want the new entry", cursor, ids, err)
				}
				cursor = ids[0]
				return nil
			})
		}
		return all
	})
}

// Node 1 has cached the previous definition whenever node 0 replaces the topic.
func TestTopicIsRecreatedBehindACache(t *testing.T) {
	t.Parallel()
	simulateWith(t, 1, func(w *world) []string {
		defer w.end()
		threePartitions(w)
		deleted := w.expect(0, "DEL c", "1")
		return steps(w.form,
			w.expect(1, "XQ.TOPIC c SHARDS 4 KEY other", "OK"),
			deleted, w.expect(0, createTopic, "OK"), w.addsTo(1, 0, 1, 2, 3), w.expect(2, "XLEN c", "4"),
			deleted, w.expect(0, "XQ.TOPIC c SHARDS 1", "OK"), w.expect(1, "XLEN c", "0"), w.addsTo(1, 0), w.expect(2, "XLEN c", "1"),
			deleted, w.expect(1, "XADD c 1-1 plain stream", "1-1"), w.expect(2, "XRANGE c - +", "[[1-1 [plain stream]]]"),
			deleted, func() error { return w.isEmpty(1) })
	})
}

// With EXCLUSIVE, a new consumer receives its half of the shards only after the owner has acknowledged its jobs.
func TestTopicShardWaitsForItsOwner(t *testing.T) {
	inCluster(t, threePartitions, func(w *world) []func() error {
		acknowledge := func() error {
			ids, err := w.readIDs(0, "XREADGROUP GROUP g ann STREAMS c 0")
			return errors.Join(err, w.expect(0, "XACK c g "+strings.Join(ids, " "), "4")())
		}
		return []func() error{
			w.expect(0, createTopic, "OK"), w.expect(0, "XGROUP CREATE c g 0", "OK"), w.expect(0, "XQ.SET c GROUP g ACKWAIT 60000 EXCLUSIVE", "OK"),
			w.addsTo(0, 0, 1, 2, 3), w.delivers(0, "ann", 4),
			w.addsTo(0, 0, 1, 2, 3), w.delivers(1, "bob", 0),
			acknowledge, w.delivers(1, "bob", 2), w.delivers(0, "ann", 2),
		}
	})
}

// The consumer that reads first after a split does not get the shards of the other.
func TestSplitKeepsTheAssignmentOfShards(t *testing.T) {
	inCluster(t, nil, func(w *world) []func() error {
		return []func() error{
			w.expect(0, createTopic, "OK"), w.expect(0, "XGROUP CREATE c g 0", "OK"), w.expect(0, "XQ.SET c GROUP g ACKWAIT 60000 EXCLUSIVE", "OK"),
			w.delivers(0, "ann", 0), w.delivers(1, "bob", 0), sleep(15 * time.Second), w.delivers(0, "ann", 0),
			w.expect(0, "MILLRACE CHECKSPLIT 0", "[]"), w.finishes(time.Minute, "SPLIT", "0"), w.finishes(time.Minute, "SPLIT", "1"),
			w.addsTo(0, 0, 1, 2, 3), w.delivers(0, "ann", 2), w.delivers(1, "bob", 2),
		}
	})
}

// A worker that has waited for long is woken by an entry in any shard.
func TestTopicWakesAnIdleWorkerAtOnce(t *testing.T) {
	for name, settings := range map[string]string{"after a pause": "", "past CONSUMERIDLE": "ACKWAIT 6000000 EXCLUSIVE CONSUMERIDLE 60000"} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(w *world) { w.makeStandalone() }, func(w *world) []func() error {
				wakes := func() error {
					c, err := w.connect(0)
					if err != nil {
						return err
					}
					defer c.Close()
					c.patience = 81 * time.Second
					added := make(chan error)
					go func() { added <- workload.InOrder(sleep(80*time.Second), w.addsTo(0, 3)) }()
					_, err = workload.One(c, strings.Fields("XREADGROUP GROUP g ann BLOCK 0 STREAMS c >")...)
					return errors.Join(err, <-added)
				}
				return []func() error{
					w.expect(0, createTopic, "OK"), w.addsTo(0, 3), w.expect(0, "XGROUP CREATE c g $", "OK"), w.expect(0, "XQ.SET c GROUP g "+settings, "OK"),
					w.expect(0, "XGROUP CREATE c other 0", "OK"), w.expect(0, "XQ.SET c GROUP other FILTER f v", "OK"),
					w.expect(0, "XQ.PAUSE c g", "OK"), w.expect(0, "XQ.RESUME c g", "OK"), sleep(time.Second), wakes,
				}
			})
		})
	}
}

// pipelineKeepsOrder sends a pipeline that begins before the node has resolved the topic, and ends afterward.
func (w *world) pipelineKeepsOrder(node int) error {
	c, err := w.connect(node)
	if err != nil {
		return err
	}
	defer c.Close()
	var adds [][]string
	for i := range 100 {
		adds = append(adds, []string{"XADD", "c", "*", "k", valueIn(i % topicShards)})
	}
	replies, err := c.Stream(100*time.Microsecond, adds...)
	var last [topicShards]history.ID
	for i, reply := range replies {
		id, _ := history.ParseID(fmt.Sprint(reply))
		shard := i % topicShards
		if workload.ShardOf(id) != shard || id.Compare(last[shard]) <= 0 {
			return fmt.Errorf("node %d: XADD %d to shard %d got %v after %v", node, i, shard, reply, last[shard])
		}
		last[shard] = id
	}
	return err
}

// Nodes 3 and 4 have no replica of the topic's name, so they have not cached it. They are also the quorum of shard 3.
func TestTopicWithoutAReplicaOrAQuorum(t *testing.T) {
	prepare := func(w *world) {
		threePartitions(w)
		w.grow(5)
	}
	inCluster(t, prepare, func(w *world) []func() error {
		place := func(partition string, on ...int) func() error {
			return func() error {
				return w.finishes(time.Minute, append([]string{"PLACE", partition}, w.ids(on...)...)...)()
			}
		}
		return []func() error{
			place("1", 0, 1, 2), place("2", 2, 3, 4), w.expect(0, createTopic, "OK"),
			func() error { return errors.Join(w.pipelineKeepsOrder(3), w.pipelineKeepsOrder(4)) },
			w.expect(0, "XGROUP CREATE c g $", "OK"), w.addsTo(0, 3),
			func() error { return w.kill(3, 4) }, sleep(5 * time.Second),
			w.addsTo(0, 0, 1, 2), w.delivers(0, "ann", 3), w.addsTo(2, 0, 1, 2), w.delivers(2, "bob", 3),
			w.addsWithoutKey(0), w.addsWithoutKey(2), w.delivers(0, "ann", 2*topicShards),
			w.expect(0, "XREAD BLOCK 100 STREAMS c 9999999999999", "CLUSTERDOWN"),
			w.expect(0, "XADD c * k "+valueIn(3), "CLUSTERDOWN"), w.expect(0, "XLEN c", "CLUSTERDOWN"), w.expect(2, "XRANGE c - +", "CLUSTERDOWN"),
			w.expect(1, "XGROUP CREATE c late 0", "UNCERTAIN"),
			w.heal, func() error { return w.until(resumeIn, w.expect(0, "XPENDING c late - + 1", "[]")) },
			w.expect(3, "XLEN c", "215"), w.delivers(0, "ann", 1),
		}
	})
}

// FLUSHALL reaches the partitions at different times. XADD neither fails nor revives the topic, and no shard remains.
func TestTopicIsFlushedDuringXAdd(t *testing.T) {
	inCluster(t, threePartitions, func(w *world) []func() error {
		add := func(c workload.Conn) error {
			var adds [][]string
			for shard := range topicShards {
				adds = append(adds, []string{"XADD", "c", "*", "k", valueIn(shard)})
			}
			replies, err := c.Do(adds...)
			for _, reply := range replies {
				if failed, ok := reply.(workload.Error); ok {
					return failed
				}
			}
			return err
		}
		all := []func() error{w.unevenLinks}
		for node := range nodes {
			flush := func() error {
				return workload.InOrder(sleep(50*time.Millisecond), w.expect(node, "FLUSHALL", "OK"), sleep(400*time.Millisecond))
			}
			all = append(all, w.expect(node, createTopic, "OK"), w.during(flush, add),
				w.expect(node, "XADD c 9999999999999-1 plain stream", "9999999999999-1"), w.expect(node, "KEYS *", "[c]"),
				w.expect(node, "DEL c", "1"), func() error { return w.isEmpty(node) })
		}
		return all
	})
}

// unevenLinks gives each link another delay, so that the partitions commit the parts of a command at different times.
func (w *world) unevenLinks() error {
	for i, m := range w.members {
		for j, other := range w.members[:i] {
			w.network.Delay(m.bus, other.bus, time.Millisecond<<(2*(i+j-1)))
		}
	}
	return nil
}
