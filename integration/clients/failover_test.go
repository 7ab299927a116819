//go:build gate && unix

package clients

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// These trials test the failover of Sentinel clients, with Millrace and with Redis. They log the results for docs/benchmarks.md.

// hostFault takes a host out of service, and returns it to service.
type hostFault struct {
	name           string
	planned        bool
	inject, repair func(h failoverHosts, host int)
}

func hostSignal(sig syscall.Signal) func(failoverHosts, int) {
	return func(h failoverHosts, host int) { h.signal(host, sig) }
}

// eachFailover runs a test for each fault, on a new setup of each system in turn.
func eachFailover(t *testing.T, test func(*testing.T, *failoverSetup, hostFault)) {
	for _, fault := range []hostFault{
		{name: "kill", inject: hostSignal(syscall.SIGKILL), repair: failoverHosts.restart},
		{name: "freeze", inject: hostSignal(syscall.SIGSTOP), repair: hostSignal(syscall.SIGCONT)},
		{name: "restart", planned: true, inject: failoverHosts.shutDown, repair: failoverHosts.restart},
	} {
		t.Run(fault.name, func(t *testing.T) {
			t.Run("millrace", func(t *testing.T) { test(t, startMillraceHosts(t), fault) })
			t.Run("redis", func(t *testing.T) { test(t, startRedisHosts(t), fault) })
		})
	}
}

// workerOutage is how long the host stays out of service for a worker that does not fail over.
const workerOutage = 20 * time.Second

// play injects the fault on the master's host, and repairs it once all writers have failed over. It returns the time of the fault.
func (f hostFault) play(s *failoverSetup, writers, workers []*activity) time.Time {
	all := slices.Concat(writers, workers)
	awaitActivity(s.t, "before the fault", all)
	host := s.master()
	injected := time.Now()
	f.inject(s, host)
	down := time.Now()
	awaitActivity(s.t, "while the host is out of service", writers)
	for _, w := range workers {
		waittest.Until(s.t, "the outage ends", func() bool { return w.activeSince(down) || time.Since(down) > workerOutage })
	}
	f.repair(s, host)
	s.AwaitStable()
	awaitActivity(s.t, "after the repair", all)
	return injected
}

// Each client writes again while the master is out of service, and Millrace loses no acknowledged write.
func TestFailoverOfClients(t *testing.T) {
	node.Trial(t)
	needs(t, "python3-redis", "/usr/bin/python3", "-c", "import redis")
	dir := node.InstallPrograms(t, node.RedisPrograms)
	eachFailover(t, func(t *testing.T, s *failoverSetup, fault hostFault) {
		seeds := s.seeds()
		const interval = 20 * time.Millisecond
		writers := []*activity{
			startWriting(t, "go-redis", interval, goRedisFailoverWriter(t, seeds, redis.FailoverOptions{})),
			// By default, go-redis dials a dead Sentinel 40 times, at intervals of 100 ms, before it asks another one.
			startWriting(t, "go-redis-20ms", interval, goRedisFailoverWriter(t, seeds, redis.FailoverOptions{DialerRetryTimeout: 20 * time.Millisecond})),
			startWriting(t, "rueidis", interval, rueidisFailoverWriter(t, seeds)),
			startWriting(t, "ioredis", interval, sentinelProgram{dir, seeds, []string{"node", "failover.mjs", "ioredis"}}.writer(t)),
			startWriting(t, "node-redis", interval, sentinelProgram{dir, seeds, []string{"node", "failover.mjs", "node-redis"}}.writer(t)),
			startWriting(t, "redis-py", interval, sentinelProgram{"failover", seeds, []string{"/usr/bin/python3", "redis_py.py"}}.writer(t)),
		}
		injected := fault.play(s, writers, nil)
		for _, w := range writers {
			w.stop()
		}
		for _, w := range writers {
			s.checkKeys(w, 0, injected)
		}
	})
}

// checkKeys logs the results of a writer that has stopped, and checks that a durable setup has all of its keys.
func (s *failoverSetup) checkKeys(w *activity, database int, fault time.Time) {
	c := redis.NewClient(&redis.Options{Addr: s.servers[s.master()], DB: database, ReadTimeout: waittest.Patience})
	defer c.Close()
	lost := slices.DeleteFunc(w.completed(), func(key string) bool { return node.MustDo(s.t, c, "EXISTS", key) == int64(1) })
	s.t.Log(w.summary(fault, len(lost)))
	if s.durable && len(lost) > 0 {
		s.t.Errorf("acknowledged writes are lost: %v", lost)
	}
}

func goRedisFailoverWriter(t *testing.T, seeds []string, o redis.FailoverOptions) writeFunc {
	o.MasterName = failoverMaster
	o.SentinelAddrs = slices.Clone(seeds)
	o.SentinelPassword = failoverPassword
	o.ReadTimeout = time.Second
	c := redis.NewFailoverClient(&o)
	t.Cleanup(func() { c.Close() })
	return func(key string) error { return c.Set(t.Context(), key, "1", 0).Err() }
}

func rueidisFailoverWriter(t *testing.T, seeds []string) writeFunc {
	dialer := net.Dialer{Timeout: time.Second, KeepAlive: time.Second} // without KeepAlive, rueidis never detects a frozen Sentinel
	c, err := rueidis.NewClient(rueidis.ClientOption{
		InitAddress:      slices.Clone(seeds),
		Sentinel:         rueidis.SentinelOption{MasterSet: failoverMaster, Password: failoverPassword, Dialer: dialer},
		Dialer:           dialer,
		ConnWriteTimeout: time.Second,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return func(key string) error { return c.Do(t.Context(), c.B().Set().Key(key).Value("1").Build()).Error() }
}

// Each job queue accepts jobs while the master is out of service, and runs the jobs that it has accepted.
//
// These libraries fetch a job with BRPOP or BLPOP, which is at-most-once. The job is lost if the reply is, and Celery and RQ also drop it
// if their next command fails. Each worker fetches one job at a time, so a fault may cost it one job, which the trial reports as lost.
// A control client checks that the database itself loses no write.
func TestFailoverOfJobQueues(t *testing.T) {
	node.Trial(t)
	needs(t, "python3-celery", "/usr/bin/python3", "-c", "import celery, redis")
	needs(t, "python3-rq", "/usr/bin/python3", "-c", "import rq")
	needs(t, "ruby-sidekiq", "/usr/bin/ruby", "-e", "require 'sidekiq'")
	eachFailover(t, func(t *testing.T, s *failoverSetup, fault hostFault) {
		seeds := s.seeds()
		var producers, workers []*activity
		for _, queue := range []struct {
			name             string
			producer, worker []string
		}{
			{"sidekiq", []string{"/usr/bin/ruby", "sidekiq_jobs.rb"}, []string{"sidekiq", "-r", "./sidekiq_jobs.rb", "-c", "1"}},
			{"celery", []string{"/usr/bin/python3", "celery_jobs.py"}, []string{"/usr/bin/python3", "celery_jobs.py", "worker"}},
			{"rq", []string{"/usr/bin/python3", "rq_jobs.py"}, []string{"/usr/bin/python3", "rq_jobs.py", "worker"}},
		} {
			enqueue := sentinelProgram{"failover", seeds, queue.producer}.writer(t)
			producers = append(producers, startWriting(t, queue.name, 100*time.Millisecond, enqueue))
			workers = append(workers, sentinelProgram{"failover", seeds, queue.worker}.supervise(t, queue.name+"-worker"))
		}
		control := startWriting(t, "control", 20*time.Millisecond, goRedisFailoverWriter(t, seeds, redis.FailoverOptions{DB: 1}))
		injected := fault.play(s, producers, workers)
		control.stop()
		for _, p := range producers {
			p.stop()
		}
		s.checkKeys(control, 1, injected)
		for i, p := range producers {
			lost := s.withoutPrefetched(workers[i].awaitJobs(t, p.completed()))
			t.Log(p.summary(injected, len(lost)))
			t.Log(workers[i].summary(injected, len(lost)))
			inFlight := 1
			if fault.planned && p.name == "sidekiq" { // a node that stops delivers its replies, and Sidekiq needs no further command
				inFlight = 0
			}
			if s.durable && len(lost) > inFlight {
				t.Errorf("accepted jobs have not run: %v", lost)
			}
		}
	})
}

// withoutPrefetched removes the jobs that are in Celery's hash of unacknowledged jobs. A busy worker
// cannot return its prefetched jobs to a dead master, so they wait there for the visibility timeout.
func (s *failoverSetup) withoutPrefetched(jobs []string) []string {
	c := redis.NewClient(&redis.Options{Addr: s.servers[s.master()], DB: 1, ReadTimeout: waittest.Patience})
	defer c.Close()
	unacked := fmt.Sprint(node.MustDo(s.t, c, "HVALS", "unacked"))
	return slices.DeleteFunc(jobs, func(job string) bool {
		waits := strings.Contains(unacked, "'"+job+"'")
		if waits {
			s.t.Logf("%s waits for its visibility timeout", job)
		}
		return waits
	})
}
