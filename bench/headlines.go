//go:build linux

package main

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// headline is one row of the user-facing report: a key result, described in the user's terms.
type headline struct {
	what   string
	name   string // name of the case
	metric int
	peers  []kind // the row shows the best of these
}

// topic is a section of the report.
type topic struct {
	title string
	lines []headline
}

func topics() []topic {
	redises, nats := []kind{redis, valkey}, []kind{jetstreamSynced}
	return []topic{
		{"Streams", []headline{
			{"XADD, no pipelining", "xadd/always/1", 0, redises},
			{"XADD, pipeline of 16", "xadd/tls/16", 1, redises},
			{"XADD, pipeline of 16; Redis without persistence", "xadd/tls/16", 1, []kind{redisInMemory}},
			{"XADD, pipeline of 16, TLS", "xadd/tls/16", 0, redises},
			{"XADD, pipeline of 128", "xadd/always/128", 0, redises},
			{"XADD, pipeline of 16, fsync every second", "xadd/everysec/16", 0, redises},
			{"XADD to 1,000 streams, pipeline of 16", "xadd/streams/16", 0, redises},
			{"XREADGROUP and XACK, 8 consumers, COUNT 1", "group/count1", 0, redises},
			{"XREADGROUP and XACK, 8 consumers, COUNT 100", "group/count100", 0, redises},
		}},
		{"Transactions", []headline{
			{"MULTI, XADD, HSET, EXEC; pipeline of 100", "pipeline/node/multi", 0, redises},
			{"XREADGROUP, MULTI, XACK, XADD, EXEC; pipeline of 100", "pipeline/node/step", 0, redises},
			{"go-redis TxPipeline, 100 callers", "clients/go-redis/multi", 0, redises},
		}},
		{"Large entries", []headline{
			{"XADD of 1 KiB of JSON", "bytes/add/json/1", 0, redises},
			{"XADD of 16 KiB of JSON", "bytes/add/json/16", 0, redises},
			{"XADD of 16 KiB, random", "bytes/add/random/16", 0, redises},
			{"disk limit: direct synchronous writes of 1 MiB", "bytes/add/random/16", 3, nil},
			{"4 consumers read and acknowledge 1 KiB of JSON", "bytes/read/json/1", 0, redises},
			{"4 consumers read and acknowledge 16 KiB of JSON", "bytes/read/json/16", 0, redises},
			{"XRANGE of 1 KiB of JSON", "bytes/read/json/1", 2, redises},
			{"XRANGE of 16 KiB of JSON", "bytes/read/json/16", 2, redises},
		}},
		{"Latency", []headline{
			{"XADD reply, p99 at 10,000 entries/s", "delivery/fixed", 2, redises},
			{"producer to consumer, p50 at 10,000 entries/s", "delivery/fixed", 0, redises},
			{"producer to consumer, p99 at 10,000 entries/s", "delivery/fixed", 1, redises},
		}},
		{"Keys and jobs", []headline{
			{"GET, no pipelining", "strings/GET/1", 0, redises},
			{"GET of 100,000 keys, pipeline of 16", "strings/GET-many/16", 0, redises},
			{"SET, pipeline of 16", "strings/SET/16", 0, redises},
			{"LPUSH, pipeline of 16", "types/lpush", 1, redises},
			{"SADD, pipeline of 16", "types/sadd", 1, redises},
			{"ZADD, pipeline of 16", "types/zadd", 1, redises},
			{"BullMQ jobs, added and completed", "scripts/bullmq", 0, redises},
		}},
		{"Memory", []headline{
			{"stream entry of 100 bytes, with stream-memory all", "memory/entry", 0, redises},
			{"string of 10 bytes, with its key", "memory/strings/1M", 0, redises},
			{"list element of 12 bytes", "memory/list", 0, redises},
			{"waiting BullMQ job", "memory/job", 0, redises},
		}},
		{"A stream of 1 GiB", []headline{
			{"peak memory, against Redis or Valkey", "cost/gib", 1, redises},
			{"peak memory, against JetStream", "cost/gib", 1, []kind{jetstream}},
			{"bytes written for each byte", "cost/gib", 2, []kind{redis, valkey, jetstream}},
			{"peak disk use for each byte", "cost/gib", 3, []kind{redis, valkey, jetstream}},
			{"restart after kill -9", "cost/gib", 4, []kind{redis, valkey, jetstream}},
		}},
		{"Recovery", []headline{
			{"restart after kill -9, 5 million entries", "restart", 0, redises},
			{"failover after kill -9 of the leader, 3 nodes", "cluster/failover", 0, nats},
		}},
		{"Three nodes", []headline{
			{"append, no pipelining", "cluster/publish", 0, nats},
			{"append, pipeline of 16", "cluster/publish", 1, nats},
			{"work queue, 8 producers and 8 consumers", "cluster/queue", 0, []kind{rabbitmq}},
		}},
	}
}

// peerNames holds the names of the baseline servers in the report.
var peerNames = map[kind]string{
	redis: "Redis", redisInMemory: "Redis", valkey: "Valkey", jetstream: "JetStream", jetstreamSynced: "JetStream", rabbitmq: "RabbitMQ",
}

// isHeadline reports whether the user-facing report includes the case.
func isHeadline(c *testCase) bool {
	return slices.ContainsFunc(topics(), func(t topic) bool {
		return slices.ContainsFunc(t.lines, func(h headline) bool { return h.name == c.name })
	})
}

// finding is a headline with its measured values.
type finding struct {
	What, Unit, Ours, Theirs string
	Ratio                    float64   // 0 if no peer was measured
	rounds                   []float64 // the ratio in each round
}

// findings returns the rows of this report section with their measured values. It omits cases that were not run.
func (t topic) findings(results []*result) (all []finding) {
	for _, h := range t.lines {
		if i := slices.IndexFunc(results, func(r *result) bool { return r.name == h.name }); i >= 0 {
			all = append(all, h.finding(results[i]))
		}
	}
	return all
}

// finding compares Millrace with the best installed peer of the row.
func (h headline) finding(r *result) finding {
	ours := r.values[millrace][h.metric]
	f := finding{What: h.what, Unit: r.metrics[h.metric].unit, Ours: withSpread(ours)}
	for _, peer := range h.peers {
		if r.values[peer] == nil || f.Ratio > 0 && r.ratio(peer, h.metric) >= f.Ratio {
			continue
		}
		theirs := r.values[peer][h.metric]
		f.Theirs, f.Ratio = peerNames[peer]+" "+withSpread(theirs), r.ratio(peer, h.metric)
		f.rounds = make([]float64, len(ours))
		for i := range ours {
			f.rounds[i] = r.metrics[h.metric].ratio(ours[i], theirs[i])
		}
	}
	return f
}

// ratio formats the ratio of the medians, followed by the range of the rounds' ratios.
func (f finding) ratio() string {
	if f.Ratio <= 0 {
		return ""
	}
	return withRange(roundedDown, f.Ratio, f.rounds)
}

// withSpread formats the median of the rounds, followed by their range.
func withSpread(rounds []float64) string { return withRange(twoDigits, median(rounds), rounds) }

func withRange(format func(float64) string, value float64, rounds []float64) string {
	if len(rounds) == 1 {
		return format(value)
	}
	return fmt.Sprintf("%s (%s–%s)", format(value), format(slices.Min(rounds)), format(slices.Max(rounds)))
}

// roundedDown is like twoDigits, but never overstates a ratio.
func roundedDown(f float64) string {
	digits, exponent, _ := strings.Cut(strconv.FormatFloat(f, 'e', 9, 64), "e")
	truncated, _ := strconv.ParseFloat(digits[:3]+"e"+exponent, 64) // formatted by strconv, so it is valid
	return twoDigits(truncated)
}

// twoDigits formats f with two significant digits, which is all that repeats from run to run.
func twoDigits(f float64) string {
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(f, 'e', 1, 64), 64) // formatted by strconv, so it is valid
	switch {
	case rounded >= 1000:
		return twoDigits(rounded/1000) + "k"
	case rounded <= 0:
		return "0"
	}
	return strconv.FormatFloat(rounded, 'f', max(0, 1-int(math.Floor(math.Log10(rounded)))), 64)
}
