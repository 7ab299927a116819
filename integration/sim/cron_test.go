package sim

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/history"
	"github.com/millrace-io/millrace/integration/chaos/workload"
)

// cronStreams is the number of streams with a cron schedule, which spread over the slots.
const cronStreams = 8

// cronTwins gives each of its streams a cron schedule for every minute, and an interval with the same
// times. Both must add the same number of entries, although a client keeps sending the rule again.
type cronTwins struct {
	w     *world
	first time.Time
}

func cronKey(i int) string { return fmt.Sprint("cron", i) }

func (t *cronTwins) create(c workload.Conn) error {
	t.first = time.Now().Truncate(time.Minute).Add(time.Minute)
	first := strconv.FormatInt(t.first.UnixMilli(), 10)
	for i := range cronStreams {
		for _, timing := range [][]string{{"cron", "CRON", "* * * * *", "TZ", "Europe/Berlin", "FROM", first}, {"every", "AT", first, "EVERY", "60000"}} {
			args := append(append([]string{"XQ.SCHEDULE", cronKey(i)}, timing...), "*", "by", timing[0])
			if _, err := workload.One(c, args...); err != nil {
				return err
			}
		}
	}
	return nil
}

// resend sends the rules again through random nodes, until stop is called.
func (t *cronTwins) resend() (stop func()) {
	var work sync.WaitGroup
	over, rng := make(chan struct{}), rand.New(rand.NewPCG(t.w.seed, cronStreams))
	work.Go(func() {
		for {
			select {
			case <-over:
				return
			case <-time.After(time.Second):
			}
			_ = t.w.with(rng.IntN(t.w.nodes), func(c workload.Conn) error { // faults make it fail
				_, err := workload.One(c, "XQ.SCHEDULE", cronKey(rng.IntN(cronStreams)), "cron", "CRON", "* * * * *", "TZ", "Europe/Berlin", "*", "by", "cron")
				return err
			})
		}
	})
	return func() {
		close(over)
		work.Wait()
	}
}

// check returns an error until every stream has had an occurrence, and for each violation.
func (t *cronTwins) check(c workload.Conn) error {
	for i := range cronStreams {
		reply, err := workload.One(c, "XRANGE", cronKey(i), "-", "+")
		if err != nil {
			return err
		}
		added := map[any]int{}
		for _, e := range reply.([]any) {
			id, _ := history.ParseID(e.([]any)[0].(string))
			by := workload.Pairs(e.([]any)[1])["by"]
			if due := t.first.Add(time.Duration(added[by]) * time.Minute); int64(id.Ms) < due.UnixMilli() {
				return fmt.Errorf("%s has an early or repeated entry: %v", cronKey(i), reply)
			}
			added[by]++
		}
		if added["cron"] == 0 || added["cron"] != added["every"] {
			return fmt.Errorf("%s has these entries: %v", cronKey(i), added)
		}
	}
	return nil
}
