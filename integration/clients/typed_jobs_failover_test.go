//go:build gate && unix

package clients

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging"
	typed "github.com/millrace-io/millrace/messaging/jobs"
	"github.com/millrace-io/millrace/messaging/millrace"
)

// The data of a job is a unique name, which is also its result.
var (
	echoJob  = typed.Type[string, string]{Name: "echo"}
	flakyJob = typed.Type[string, string]{Name: "flaky", Retry: messaging.Retry{Min: time.Second, Max: time.Second}}
)

// Each typed job is stored once, runs, and has its result, while nodes are killed or frozen. The gate
// kills one leader. The other variants repeat the fault, at least until a reply was lost.
func TestTypedJobsSurviveFailovers(t *testing.T) {
	suite.Heavy(t, suite.Gate, "kills the leader of a cluster of processes")
	kill := hostFault{name: "kill", inject: hostSignal(syscall.SIGKILL), repair: failoverHosts.restart}
	freeze := hostFault{name: "freeze", inject: hostSignal(syscall.SIGSTOP), repair: hostSignal(syscall.SIGCONT)}
	t.Run("short", func(t *testing.T) {
		j := startJobsWithSentinels(t)
		j.start(time.Second)
		j.play(kill)
		j.check()
	})
	for routing, startCluster := range map[string]func(*testing.T) *jobTrial{
		"sentinel": startJobsWithSentinels, "redirect": startJobsWithRedirects,
	} {
		for _, fault := range []hostFault{kill, freeze} {
			t.Run(routing+"-"+fault.name, node.Variant(false, func(t *testing.T) {
				const maxFaults = 20
				j := startCluster(t)
				j.start(10 * time.Second) // long enough for Add to retry after a failover
				faults := 0
				for ; faults < 2 || (faults < maxFaults && j.repeatedAdds() == 0); faults++ {
					j.play(fault)
				}
				j.check()
				if j.repeatedAdds() == 0 {
					t.Errorf("no XADD was repeated in %d faults, so the trial proves nothing", faults)
				}
			}))
		}
	}
}

// jobTrial is a cluster with producers and workers, each of which has opened the queue by its URL.
type jobTrial struct {
	millraceHosts
	t     *testing.T
	queue string
	// front returns the node to which a new client connects, and url the URL that makes it do so.
	front func() int
	url   func() string

	producers, bursts []*activity
	handled           map[string]*activity // by kind of job

	mu  sync.Mutex
	ids map[string]string // by name, for each confirmed job
}

func planJobCluster(t *testing.T, args ...string) *node.Cluster {
	c := node.PlanCluster(t, t.TempDir(), append(args, "--partitions", "3", "--requirepass", failoverPassword)...)
	c.Password = failoverPassword
	return c
}

func startJobsWithSentinels(t *testing.T) *jobTrial {
	c := planJobCluster(t)
	s := formWithSentinels(t, c)
	url := fmt.Sprintf("redis://:%[1]s@%[2]s?addr=%[3]s&master_name=%[4]s&password=%[1]s",
		failoverPassword, s.seeds()[0], strings.Join(s.seeds()[1:], "&addr="), failoverMaster)
	j := newJobTrial(c, s.master())
	j.front, j.url = s.master, func() string { return url }
	return j
}

func startJobsWithRedirects(t *testing.T) *jobTrial {
	c := planJobCluster(t, "--routing", "redirect")
	c.Form()
	j, all := newJobTrial(c, 0), c.Addrs()
	j.front = func() int { return c.LeaderOf(j.queue) }
	j.url = func() string {
		first := j.front()
		addrs := slices.Concat(all[first:], all[:first])
		return fmt.Sprintf("redis://:%s@%s?addr=%s", failoverPassword, addrs[0], strings.Join(addrs[1:], "&addr="))
	}
	return j
}

// newJobTrial chooses a queue whose leader is the node to which the clients connect first.
func newJobTrial(c *node.Cluster, leader int) *jobTrial {
	queue := "jobs"
	for n := 0; c.LeaderOf(queue) != leader; n++ {
		queue = fmt.Sprint("jobs", n)
	}
	return &jobTrial{millraceHosts: millraceHosts{c}, t: c.T, queue: queue, ids: map[string]string{}}
}

func (j *jobTrial) open() *typed.Queue {
	q := must.Get(typed.Open(j.url(), j.queue))(j.t)
	j.t.Cleanup(func() { q.Close() })
	return q
}

// start starts the workers and the producers. The name of a job begins with its kind.
func (j *jobTrial) start(delay time.Duration) {
	j.handled = map[string]*activity{}
	for _, kind := range []string{"plain", "ordered", "delayed", "retried", "awaited"} {
		j.handled[kind] = &activity{name: "the handler of " + kind + " jobs"}
	}
	keepEntries := millrace.TopicSettings{MaxAge: time.Hour} // for storedNames
	must.OK(j.t, j.open().Broker().Configure(j.t.Context(), j.queue, keepEntries))
	j.startWorker()
	j.startWorker()

	q := j.open()
	produce := func(name string, write writeFunc) {
		j.producers = append(j.producers, startWriting(j.t, name, 20*time.Millisecond, write))
	}
	produce("plain", j.adder(q, echoJob, typed.Options{}))
	for i := range 2 {
		produce(fmt.Sprint("delayed:", i), j.adder(q, echoJob, typed.Options{Delay: delay}))
	}
	produce("ordered", func(name string) error {
		return j.adder(q, echoJob, typed.Options{Key: name[len(name)-1:]})(name)
	})
	produce("retried", j.adder(q, flakyJob, typed.Options{}))
	produce("awaited", func(name string) error {
		if err := j.adder(q, echoJob, typed.Options{})(name); err != nil {
			return err
		}
		return j.checkResult(q, name)
	})
	j.awaitActivity("before the faults")
}

func (j *jobTrial) adder(q *typed.Queue, kind typed.Type[string, string], o typed.Options) writeFunc {
	return func(name string) error {
		ctx, cancel := context.WithTimeout(j.t.Context(), waittest.Patience)
		defer cancel()
		id, err := kind.Add(ctx, q, name, o)
		if err == nil {
			j.mu.Lock()
			j.ids[name] = id
			j.mu.Unlock()
		}
		if o.Delay > 0 && errors.Is(err, messaging.ErrUnconfirmed) {
			return nil // the outage has outlasted the delay: the job may be missing, but not stored twice
		}
		return err
	}
}

func (j *jobTrial) startWorker() {
	echo := func(_ context.Context, name string) (string, error) {
		kind, _, _ := strings.Cut(name, ":")
		j.handled[kind].record(name, nil)
		return name, nil
	}
	w := typed.Worker(j.open(), echoJob.Handle(echo), flakyJob.Handle(func(ctx context.Context, name string) (string, error) {
		if typed.Current(ctx).Attempt == 1 {
			return "", errors.New("the first attempt fails")
		}
		return echo(ctx, name)
	}))
	w.Lease = 2 * time.Second
	w.Logger = slog.New(slog.DiscardHandler)
	var running sync.WaitGroup
	j.t.Cleanup(running.Wait)
	running.Go(func() {
		if err := w.Run(j.t.Context()); err != nil {
			j.t.Errorf("a worker has stopped: %v", err)
		}
	})
}

// awaitActivity waits until a new job of each kind was added and has run. So a frozen node resumes
// only after the delayed jobs in its socket buffers are due.
func (j *jobTrial) awaitActivity(when string) {
	awaitActivity(j.t, when, j.producers)
	for _, p := range j.producers {
		kind, _, _ := strings.Cut(p.name, ":")
		added := p.completed()
		waittest.Until(j.t, j.handled[kind].name+" is active "+when, func() bool {
			return slices.Contains(j.handled[kind].completed(), added[len(added)-1])
		})
	}
}

// play injects a fault on the node that a burst of adds uses, so that a reply is probably lost. At
// first that is the queue's leader. A node that forwards adds would conceal the leader's failure.
func (j *jobTrial) play(fault hostFault) {
	q, victim := j.open(), j.front()
	var burst []*activity
	for range 8 {
		name := fmt.Sprint("plain:burst", len(j.bursts)+len(burst))
		burst = append(burst, startWriting(j.t, name, time.Millisecond, j.adder(q, echoJob, typed.Options{})))
	}
	awaitActivity(j.t, "before the fault", burst)
	fault.inject(j, victim)
	for _, p := range burst {
		p.stop()
	}
	j.bursts = append(j.bursts, burst...)
	j.awaitActivity("while a node is out of service")
	fault.repair(j, victim)
	awaitActivity(j.t, "after the repair", j.producers)
}

func (j *jobTrial) client() goredis.Client {
	return j.Nodes[j.LeaderOf(j.queue)].ClientAs("", failoverPassword)
}

func (j *jobTrial) repeatedAdds() int64 {
	return node.MustDo(j.t, j.client(), "XINFO", "STREAM", j.queue).(map[any]any)["iids-duplicates"].(int64)
}

func (j *jobTrial) checkResult(q *typed.Queue, name string) error {
	ctx, cancel := context.WithTimeout(j.t.Context(), waittest.Patience)
	defer cancel()
	j.mu.Lock()
	id := j.ids[name]
	j.mu.Unlock()
	jobType := echoJob
	if strings.HasPrefix(name, "retried:") {
		jobType = flakyJob
	}

	result, err := jobType.Result(ctx, q, id)
	if err != nil || result != name {
		return fmt.Errorf("job %s has the result %q and the error %v", name, result, err)
	}
	return nil
}

// check stops the producers, and compares the queue with what they have added.
func (j *jobTrial) check() {
	producers := slices.Concat(j.producers, j.bursts)
	for _, p := range producers {
		p.stop()
		if failures := p.failed(); len(failures) > 0 {
			j.t.Errorf("%s has failed: %q", p.name, failures)
		}
	}
	q := j.open()
	var counts messaging.Counts
	waittest.Until(j.t, "all jobs have finished", func() bool {
		counts = must.Get(q.Counts(j.t.Context()))(j.t)
		return counts.Scheduled+counts.Waiting+counts.Running+counts.Retrying == 0
	})
	if counts.Dead+counts.Parked > 0 {
		j.t.Errorf("jobs have failed: %+v", counts)
	}
	stored := j.storedNames()
	for name, n := range stored {
		if n > 1 {
			j.t.Errorf("job %s is stored %d times", name, n)
		}
	}
	for name := range j.ids {
		if stored[name] == 0 {
			j.t.Fatalf("job %s is lost", name)
		}
		must.OK(j.t, j.checkResult(q, name))
	}
	j.t.Logf("%d jobs, %d unconfirmed, %d repeated XADDs ignored", len(j.ids), len(completedBy(producers))-len(j.ids), j.repeatedAdds())
}

// storedNames returns the number of entries for each name.
func (j *jobTrial) storedNames() map[string]int {
	stored := map[string]int{}
	for _, entry := range must.Get(j.client().XRange(j.t.Context(), j.queue, "-", "+").Result())(j.t) {
		var name string
		must.OK(j.t, json.Unmarshal([]byte(entry.Values["data"].(string)), &name))
		stored[name]++
	}
	return stored
}
