package sim

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/workload"
)

// A worker always has a BLPOP in flight while its node stops.
func TestGracefulStopDeliversEveryPoppedElement(t *testing.T) {
	inCluster(t, nil, func(w *world) []func() error {
		return []func() error{w.slowLinks, func() error {
			const jobs = 1000
			if _, err := w.ask(0, append([]string{"RPUSH", "jobs"}, make([]string, jobs)...)...); err != nil {
				return err
			}
			time.AfterFunc(103*time.Millisecond, w.members[1].process.Cancel)
			received := -1
			_ = w.with(1, func(c workload.Conn) (err error) { // ends with the connection
				for ; err == nil; received++ {
					_, err = workload.One(c, "BLPOP", "jobs", "0")
				}
				return err
			})
			w.members[1].stop()
			return errors.Join(w.heal(), w.expect(0, "LLEN jobs", fmt.Sprint(jobs-received))())
		}}
	})
}
