package xq_test

import (
	"fmt"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/nodetest"
	"github.com/millrace-io/millrace/server/xq"
	"github.com/millrace-io/millrace/storage/vfs"
)

func TestCancellationAffectsOnlyThePlannedJobs(t *testing.T) {
	n := nodetest.Start(t, vfs.NewMem())
	c, conn := nodetest.Dial(t, n), goredis.New(t, goredis.Options{Addr: n.Addr})
	c.Expect(t, `XGROUP CREATE q g 0 MKSTREAM
		XQ.SET q GROUP g ACKWAIT 900000
		XADD q 1-1 type mail
		XQ.SCHEDULE q stays IN 900000 * type mail
		XQ.SCHEDULE q recurs IN 900000 * type mail
		XQ.SCHEDULE q fires IN 900000 * type mail
		XQ.SCHEDULE q moves IN 900000 * type mail`)
	only, err := filter.New([]filter.Term{{Field: "type", Pattern: "mail"}})
	must.OK(t, err)
	client := xq.Client{Do: func(args ...any) *redis.Cmd { return conn.Do(t.Context(), args...) }}
	plan, err := client.PlanCancellation(xq.Queue{Stream: "q", Group: "g"}, only)
	must.OK(t, err)
	c.Expect(t, `XADD q 2-1 type mail
		XQ.SCHEDULE q later IN 900000 * type mail
		XQ.SCHEDULE q recurs IN 3600000 EVERY 900000 * type mail
		XQ.SCHEDULE q fires IN 0 * type mail
		XQ.SCHEDULE q moves IN 1800000 * type mail`)
	waittest.Until(t, "the replacement is due", func() bool { return c.Must(t, "XLEN q") == int64(3) })
	if canceled, err := client.CancelPlanned(plan); canceled != 2 || plan.Len() != 5 || err != nil {
		t.Errorf("canceled %d of %d jobs, %v; want 2 of 5", canceled, plan.Len(), err)
	}
	c.Expect(t, "XQ.JOBS q g => scheduled 3 waiting 2")
}

func TestCancellationBeginsWithTheNewestJob(t *testing.T) {
	var got string
	client := xq.Client{Do: func(args ...any) *redis.Cmd {
		got += fmt.Sprint(args)
		return redis.NewCmdResult([]any{}, nil)
	}}
	_, err := client.CancelPlanned(xq.Cancellation{Queue: xq.Queue{Stream: "q"}, IDs: []string{"1-10", "1-9", "2-0"}})
	if want := "[XQ.ABORT q 2-0 1-10 1-9]"; got != want || err != nil {
		t.Errorf("sent %s, %v; want %s", got, err, want)
	}
}
