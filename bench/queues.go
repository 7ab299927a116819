//go:build linux

package main

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/bench/payload"
)

// asQueue returns XQ.SET arguments that make a group a work queue. Its timeout is so long that no entry is redelivered during the run.
func asQueue(key string) []string {
	return []string{"ACKWAIT", "600000", "DEADLETTER", "5", "{" + key + "}.dead"}
}

// queueCases measure the throughput and overhead of work queues.
func queueCases() []*testCase {
	return []*testCase{
		{
			name: "queue/consume", title: "8 consumers: XREADGROUP COUNT 100 BLOCK and one XACK, of a work queue; JetStream with AckWait and MaxDeliver",
			mode: always, peers: []kind{jetstreamSynced, jetstream},
			metrics: []metric{{unit: "entries/s"}},
			measure: func(j *job) ([]float64, error) {
				if j.isNATS() {
					return j.consumeNATS(j.scaled(200_000))
				}
				return j.drain(j.scaled(200_000), 100, asQueue(j.key)...)
			},
		},
		{
			name: "queue/plain", title: "the same speed, of a work queue / of a plain group in the same round", mode: always,
			metrics: []metric{{unit: "x", minimum: 0.95}},
			measure: (*job).queueBesidePlain,
		},
		{
			name: "queue/pending", title: "XREADGROUP that finds nothing, of a work queue / of a plain group, with 1M pending entries of which none is due", mode: always,
			metrics: []metric{{unit: "x", minimum: 0.95}},
			setup:   (*job).leavePending,
			measure: (*job).pollWithPending,
		},
		{
			name: "queue/schedules", title: "from the millisecond for which 100,000 entries are scheduled until all are in the stream", mode: always,
			metrics: []metric{{unit: "s", lower: true, limit: 2}, {name: "XADD meanwhile, p99 / p99 quiet", unit: "x", lower: true, limit: 2}},
			measure: (*job).scheduleAll,
		},
		{
			name: "queue/cron", title: "from the minute in which 100,000 cron schedules are due until all their entries are added", mode: always, rounds: 3,
			metrics: []metric{{name: "in 10 streams", unit: "s", lower: true, limit: 5}, {name: "in 100,000 streams", unit: "s", lower: true, limit: 5}},
			measure: func(j *job) ([]float64, error) {
				n := j.scaled(10_000) * 10
				few, err := j.cronAll(n, 10)
				if err != nil {
					return nil, err
				}
				many, err := j.cronAll(n, n)
				return []float64{few.Seconds(), many.Seconds()}, err
			},
		},
		{
			name: "queue/idle", title: "what 10,000 work queues with all settings and no traffic add to an idle node: part of a core", mode: always, fresh: true,
			metrics: []metric{{unit: "%", lower: true, limit: 1}},
			measure: (*job).idleQueues,
		},
	}
}

func (j *job) queueBesidePlain() ([]float64, error) {
	speed := func(as ...string) (float64, error) {
		f, err := j.drain(j.scaled(200_000), 100, as...)
		if err != nil {
			return 0, err
		}
		_, err = j.do("DEL", j.key)
		return f[0], err
	}
	// Alternate which variant runs first.
	if j.round%2 == 0 {
		queue, err := speed(asQueue(j.key)...)
		plain, err2 := speed()
		return []float64{queue / plain}, errors.Join(err, err2)
	}
	plain, err := speed()
	queue, err2 := speed(asQueue(j.key)...)
	return []float64{queue / plain}, errors.Join(err, err2)
}

func (j *job) pollWithPending() ([]float64, error) {
	c, err := load.Dial(j.addr)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	var rates [2]float64
	for i, as := range [][]string{nil, asQueue(longStream)} {
		if _, err := c.Do(append([]string{"XQ.SET", longStream, "GROUP", group}, as...)...); err != nil {
			return nil, err
		}
		poll := load.Command("XREADGROUP", "GROUP", group, "c", "COUNT", "10", "STREAMS", longStream, ">")
		f, err := perSecond(func() error {
			for range 1000 {
				if r, err := c.Call(poll); err != nil || !r.Null {
					return errors.Join(err, fmt.Errorf("XREADGROUP: %d streams", len(r.Elems)))
				}
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
		rates[i] = f[0]
	}
	return []float64{rates[1] / rates[0]}, nil
}

// scheduleAll schedules many entries for the same time. It returns how long the server takes to add them all, and the slowdown of XADD
// to another stream during that time.
func (j *job) scheduleAll() ([]float64, error) {
	const stream = "scheduled"
	n := j.scaled(100_000)
	quiet, err := j.baselineP99()
	if err != nil {
		return nil, err
	}
	c, err := load.Dial(j.addr)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	due := time.Now().Add(time.Duration(n)*100*time.Microsecond + 2*time.Second).Truncate(time.Millisecond)
	err = c.Pipeline(n, 1000, func(i int) []byte {
		return load.Command("XQ.SCHEDULE", stream, strconv.Itoa(i), "AT", strconv.FormatInt(due.UnixMilli(), 10), "*", "f", payload.Small())
	})
	if err != nil {
		return nil, err
	}
	if time.Now().After(due) {
		return nil, errors.New("it took too long to schedule the entries")
	}
	time.Sleep(time.Until(due))
	var took time.Duration
	beside, err := j.p99During(func(c *load.Conn) error {
		err := awaitLength(c, stream, n)
		took = time.Since(due)
		return err
	})
	if err != nil {
		return nil, err
	}
	_, err = c.Do("DEL", stream)
	return []float64{took.Seconds(), beside / quiet}, err
}

// cronAll spreads n cron schedules over a number of streams, and returns how long after their due time
// the server has added all entries. The schedules have up to 1,344 distinct rules and zones.
func (j *job) cronAll(n, streams int) (time.Duration, error) {
	c, err := load.Dial(j.addr)
	if err != nil {
		return 0, err
	}
	defer c.Close()
	key := func(i int) string { return fmt.Sprintf("cron:%07d", i%streams) }
	zones := []string{"UTC", "Europe/Berlin", "America/New_York", "Asia/Tokyo"}
	due := time.Now().Add(time.Duration(n)*100*time.Microsecond + time.Second + time.Minute).Truncate(time.Minute)
	err = c.Pipeline(n, 1000, func(i int) []byte {
		rule := fmt.Sprintf("%d * *,%d *,%d *", due.UTC().Minute(), 1+i/4%28, 1+i/112%12)
		return load.Command("XQ.SCHEDULE", key(i), strconv.Itoa(i), "CRON", rule, "TZ", zones[i%4], "FROM", strconv.FormatInt(due.UnixMilli(), 10), "*", "f", payload.Small())
	})
	if err != nil {
		return 0, err
	}
	if time.Now().After(due) {
		return 0, errors.New("it took too long to schedule the entries")
	}
	time.Sleep(time.Until(due))
	for i := streams - 1; i >= 0; i -= max(streams/100, 1) { // a partition serves its streams in the order of their names
		if err := awaitLength(c, key(i), n/streams); err != nil {
			return 0, err
		}
	}
	took := time.Since(due)
	return took, c.Pipeline(streams, 1000, func(i int) []byte { return load.Command("DEL", key(i)) })
}

// awaitLength waits until a stream has n entries.
func awaitLength(c *load.Conn, stream string, n int) error {
	for began := time.Now(); time.Since(began) < time.Minute; time.Sleep(time.Millisecond) {
		r, err := c.Do("XLEN", stream)
		if err != nil || r.Int == int64(n) {
			return err
		}
	}
	return errors.New("scheduled entries are missing after a minute")
}

func (j *job) idleQueues() ([]float64, error) {
	c, err := load.Dial(j.addr)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	alone, err := j.idleLoad()
	if err != nil {
		return nil, err
	}
	n := j.scaled(10_000)
	err = c.Pipeline(2*n, 1000, func(i int) []byte {
		key := fmt.Sprintf("idle:%d", i/2)
		if i%2 == 0 {
			return load.Command("XGROUP", "CREATE", key, group, "0", "MKSTREAM")
		}
		return load.Command("XQ.SET", key, "GROUP", group, "ACKWAIT", "1000", "DEADLETTER", "5", "{"+key+"}.dead", "ORDERBY", "f",
			"MAXINFLIGHT", "100", "CONSUMERIDLE", "60000", "GROUPIDLE", "600000000")
	})
	if err != nil {
		return nil, err
	}
	with, err := j.idleLoad()
	return []float64{with - alone}, err
}

// idleLoad returns the CPU usage of the idle server, in percent of one core.
func (j *job) idleLoad() (float64, error) {
	time.Sleep(j.scaledDuration(2 * time.Second)) // let background work from earlier commands finish
	before, err := j.cpuTime()
	if err != nil {
		return 0, err
	}
	began := time.Now()
	time.Sleep(j.scaledDuration(10 * time.Second))
	after, err := j.cpuTime()
	return 100 * (after - before) / time.Since(began).Seconds(), err
}

// cpuTime returns the CPU time that the server has used, in seconds.
func (s *server) cpuTime() (seconds float64, err error) {
	for _, field := range []string{"used_cpu_sys", "used_cpu_user"} {
		text, err := s.infoText(field)
		if err != nil {
			return 0, err
		}
		n, err := strconv.ParseFloat(text, 64)
		if err != nil {
			return 0, err
		}
		seconds += n
	}
	return seconds, nil
}
