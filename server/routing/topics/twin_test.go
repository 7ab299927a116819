package topics_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/nodetest"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
	"github.com/millrace-io/millrace/streams"
)

// topicTwin sends the same commands to a topic, and to a plain stream of the same name in another database.
type topicTwin struct {
	t            *testing.T
	topic, plain *servertest.Client
	ids          []string
}

func TestTopicBehavesLikeItsPlainTwin(t *testing.T) {
	suite.Heavy(t, suite.Gate, "thousands of round trips; topic_test.go has fixed cases")
	t.Parallel()
	var twins []*topicTwin
	for _, partitions := range []int{1, 3} {
		p := nodetest.Start(t, vfs.NewMem(), servertest.InPartitions(partitions))
		tw := &topicTwin{t: t, topic: nodetest.Dial(t, p), plain: nodetest.Dial(t, p)}
		tw.plain.Must(t, "SELECT 1")
		twins = append(twins, tw)
	}
	rapid.Check(t, func(rt *rapid.T) {
		tw := twins[rapid.IntRange(0, 1).Draw(rt, "node")]
		tw.ids = []string{"0-0", "5-999"}
		tw.same(rt, "DEL s")
		tw.topic.Must(t, fmt.Sprint("XQ.TOPIC s KEY k SHARDS ", 1<<rapid.IntRange(0, 3).Draw(rt, "shards")))
		tw.same(rt, "XGROUP CREATE s g 0 MKSTREAM")
		tw.add(rt)
		rt.Repeat(map[string]func(*rapid.T){
			"add": tw.add, "deliver": tw.deliver, "read": tw.read, "change": tw.change, "regroup": tw.regroup, "claim": tw.claim,
			"lag": tw.lag,
		})
		tw.same(rt, "XRANGE s - +")
		tw.same(rt, "XPENDING s g - + 1000")
	})
}

func (tw *topicTwin) same(rt *rapid.T, command string) any {
	got, want := comparableReply(command, tw.topic.Do(tw.t, command)), comparableReply(command, tw.plain.Do(tw.t, command))
	if !reflect.DeepEqual(got, want) {
		rt.Fatalf("%s:\ntopic  %v\nstream %v", command, got, want)
	}
	return got
}

// comparableReply removes times, cursors that are only lower bounds, and statistics about the storage.
func comparableReply(command string, reply any) any {
	list, _ := reply.([]any)
	if len(list) > 0 && strings.HasPrefix(command, "XQ.RANGE") {
		return list[1]
	}
	if len(list) > 0 && command == "XINFO STREAM s" {
		return slices.Delete(list, 2, 6)
	}
	for i, e := range list {
		switch row, _ := e.([]any); {
		case strings.HasPrefix(command, "XPENDING s g "):
			row[2] = nil
		case strings.HasPrefix(command, "XINFO CONSUMERS"):
			list[i] = row[:4]
		}
	}
	return reply
}

// oneOf runs a command in which #i is an ID, #n a small number and #c a consumer.
func (tw *topicTwin) oneOf(rt *rapid.T, templates ...string) {
	words := strings.Fields(rapid.Permutation(templates).Draw(rt, "command")[len(templates)/2])
	for i, word := range words {
		if prefix, kind, found := strings.Cut(word, "#"); found {
			values := map[string][]string{"i": tw.ids, "n": {"1", "2", "3", "7", "30"}, "c": {"ann", "bob"}}[kind]
			words[i] = prefix + values[len(values)-1-rapid.IntRange(0, len(values)-1).Draw(rt, kind)]
		}
	}
	tw.same(rt, strings.Join(words, " "))
}

func compareIDs(a, b string) int {
	x, _ := streams.ParseID([]byte(a), 0)
	y, _ := streams.ParseID([]byte(b), 0)
	return x.Compare(y)
}

// add copies the IDs that the topic assigns. The stream rejects an ID at or below one that the last read has passed.
func (tw *topicTwin) add(rt *rapid.T) {
	var adds, ids []string
	for _, key := range rapid.SliceOfN(rapid.IntRange(0, 9), 1, 20).Draw(rt, "keys") {
		adds = append(adds, fmt.Sprintf("XADD s * k %d n %d", key, len(adds)%3))
	}
	copies := map[string]string{}
	for i, id := range tw.topic.Exchange(tw.t, adds...) {
		ids = append(ids, id.(string))
		copies[ids[i]] = strings.Replace(adds[i], "*", ids[i], 1)
	}
	slices.SortFunc(ids, compareIDs)
	for _, id := range ids {
		tw.plain.Must(tw.t, copies[id])
	}
	tw.ids = append(tw.ids, ids...)
	tw.oneOf(rt, "XRANGE s - +", "XREVRANGE s + - COUNT #n", "XREAD STREAMS s $", "XREAD STREAMS s +", "XINFO STREAM s")
}

func (tw *topicTwin) read(rt *rapid.T) {
	tw.oneOf(rt, "XRANGE s #i + COUNT #n", "XRANGE s (#i #i", "XREVRANGE s #i - COUNT #n", "XRANGE s - + COUNT 0", "XLEN s",
		"XREAD COUNT #n STREAMS s #i", "XREAD MAXCOUNT #n STREAMS s other s #i 0 #i", "XREAD STREAMS s >",
		"XQ.RANGE s #i + COUNT #n FILTER n 1", "XQ.RANGE s - + REV COUNT #n FILTER k #n FILTER k #n", "XQ.SCHEDULED s - + COUNT #n",
		"XPENDING s g", "XPENDING s g #i + #n", "XPENDING s g - + #n #c", "XPENDING s h", "XINFO CONSUMERS s g",
		"XREADGROUP GROUP g #c COUNT #n STREAMS s #i", "XREADGROUP GROUP g #c STREAMS s 0", "XREADGROUP GROUP h #c STREAMS s 0",
		"TYPE s", "EXISTS s other", "KEYS *", "DBSIZE", "RANDOMKEY", "SCAN 0 COUNT 1000")
}

func (tw *topicTwin) change(rt *rapid.T) {
	tw.oneOf(rt, "XACK s g #i #i #i", "XACK s g #i nonsense", "XDEL s #i #i", "XDELEX s DELREF IDS 3 #i #i #i", "XACKDEL s g IDS 2 #i #i KEEPREF",
		"XNACK s g FAIL IDS 2 #i #i RETRYCOUNT #n", "XQ.NACK s g #c SILENT IDS 3 #i #i #i", "XQ.TOUCH s g #c IDS 2 #i #i",
		"XCLAIM s g #c 0 #i #i #i", "XCLAIM s g #c 0 #i #i FORCE JUSTID", "XCLAIM s h #c 0 #i #i", "XTRIM s MINID #i",
		"XQ.ACK s g #i a #i b #i c", "XQ.ABORT s #i #i #i", "XQ.RETRY s g #i #i", "XQ.JOB s h NAME job#n", "XQ.JOBS s g", "XQ.JOBS s g waiting COUNT 5", "XQ.JOBS s h scheduled COUNT 2",
		"XQ.SCHEDULE s job#n AT 999999999999#n * f v", "XQ.CANCEL s job#n job#n")
}

func (tw *topicTwin) regroup(rt *rapid.T) {
	tw.oneOf(rt, "XGROUP SETID s g #i", "XGROUP SETID s g $", "XGROUP CREATE s h $", "XGROUP CREATE s h #i", "XGROUP DESTROY s h",
		"XGROUP DELCONSUMER s g #c", "XGROUP CREATECONSUMER s g #c", "XCFGSET s IDMP-MAXSIZE #n", "XQ.SET s GROUP h ACKWAIT 9000000")
}

// deliver reads all new entries. The topic may choose any of them for a reply.
func (tw *topicTwin) deliver(rt *rapid.T) {
	count := rapid.IntRange(1, 12).Draw(rt, "count")
	want := entriesRead(tw.plain.Must(tw.t, "XREADGROUP GROUP g ann STREAMS s >"))
	var got []any
	byID := func(a, b any) int { return compareIDs(a.([]any)[0].(string), b.([]any)[0].(string)) }
	for more := true; more; {
		block := ""
		if len(got) < len(want) && count%2 == 0 {
			block = "BLOCK 0"
		}
		page := entriesRead(tw.topic.Must(tw.t, fmt.Sprintf("XREADGROUP GROUP g ann COUNT %d %s STREAMS s >", count, block)))
		if len(page) > count || !slices.IsSortedFunc(page, byID) {
			rt.Fatalf("COUNT %d returns %v", count, page)
		}
		got, more = append(got, page...), len(page) > 0
	}
	slices.SortFunc(got, byID)
	if !reflect.DeepEqual(got, want) {
		rt.Fatalf("the topic delivers %v, the stream %v", got, want)
	}
}

func (tw *topicTwin) claim(rt *rapid.T) {
	tw.oneOf(rt, "XAUTOCLAIM s g #c 0 #i COUNT #n", "XAUTOCLAIM s g #c 0 0 COUNT #n JUSTID", "XAUTOCLAIM s x #c 0 0")
}

// lag compares with XQ.INFO, because XINFO GROUPS of a plain stream has no lag where Redis has none.
func (tw *topicTwin) lag(rt *rapid.T) {
	got := tw.topic.Must(tw.t, "XINFO GROUPS s").([]any)[0].([]any)
	want := tw.plain.Must(tw.t, "XQ.INFO s g").([]any)[11].([]any)[0].([]any)
	if got[5] != want[13] || got[11] != want[7] {
		rt.Fatalf("pending or lag differs:\ntopic  %v\nstream %v", got, want)
	}
}

func entriesRead(reply any) []any {
	if reply == nil {
		return nil
	}
	return reply.([]any)[0].([]any)[1].([]any)
}
