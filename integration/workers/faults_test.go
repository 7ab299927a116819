package workers

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"syscall"

	"github.com/millrace-io/millrace/internal/testing/certtest"
	"github.com/millrace-io/millrace/internal/testing/must"
)

var faultScenarios = []scenario{
	{name: "crash spares the other jobs", run: func(q *queue) { crashAmongGoodJobs(q, 3, func(*queue) {}) }},
	{name: "crash spares them with released rights", run: func(q *queue) { crashAmongGoodJobs(q, 2, logInAsReleasedWorker) }},
	{name: "crash starves no job of a fair queue", run: suspectInFairQueue, notInGo: "it prefetches"},
	{name: "failures keep the concurrency", run: failuresKeepConcurrency},
	{name: "slow link", run: slowLink},
	{name: "node loses its quorum", run: lostQuorum},
	{name: "cold reads time out for a while", run: coldReadsTimeOut},
	{name: "TLS checks the host", run: tlsChecksHost},
	{name: "adds without replies", run: addsWithoutReplies, packagesOnly: true},
	{name: "cause of an error", run: causeOfError},
	{name: "new group removes idle consumers", run: removesIdleConsumers},
	{name: "odd error fails only its job", run: oddError, packagesOnly: true},
}

func crashAmongGoodJobs(q *queue, attempts int, logIn func(*queue)) {
	q.settings.AckWaitMs, q.settings.MaxAttempts, q.settings.Concurrency = shortMs, attempts, 10
	logIn(q)
	for _, n := range strings.Split("abcdXefghi", "") {
		if n == "X" {
			q.add(n, "crash", "ms", 200)
		} else {
			q.add(n, "sleep", "ms", 500)
		}
	}
	for range attempts {
		q.start().awaitExit(-1)
	}
	q.start()
	q.awaitCounts(counts{"lag": 0, "pending": 0})
	q.wantDeadLetter(map[string]string{"n": "X"})
	q.wantCounts(counts{"acked": 9})
}

// A last attempt that is released, so that it can run alone, loses its turn to the other customers.
func suspectInFairQueue(q *queue) {
	stream := q.settings.Stream
	q.settings.MaxAttempts, q.settings.Concurrency, q.settings.FairBy = 2, 2, "customer"
	q.do("XGROUP", "CREATE", stream, group, 0, "MKSTREAM")
	q.do("XQ.SET", stream, "GROUP", group, "ACKWAIT", neverMs, "FAIRBY", "customer")
	q.add("a", "ok")
	q.do("XREADGROUP", "GROUP", group, "crashed", "STREAMS", stream, ">")
	for i := range 200 {
		q.add(fmt.Sprint([]string{"b", "c"}[i%2], i), "sleep", "ms", 100+i%3*100)
	}
	q.start()
	q.awaitStarts(2)
	q.do("XGROUP", "DELCONSUMER", stream, group, "crashed")
	before := len(q.awaitStarts(0))
	q.awaitEvent("END a")
	if n := slices.Index(q.awaitStarts(0), "a") - before; n > 150 {
		q.t.Errorf("%d jobs have overtaken the last attempt", n)
	}
}

func failuresKeepConcurrency(q *queue) {
	q.settings.MaxAttempts, q.settings.Concurrency = 2, 4
	q.add("a", "wait")
	q.start()
	q.awaitEvent("START a 1")
	q.add("b", "fail-once")
	q.awaitEvent("END b")
	info, err := q.info()
	must.OK(q.t, err)
	if n := info["deliveries"].(int64); n > 3 {
		q.t.Errorf("%d deliveries: a last attempt was released, although it follows no crash", n)
	}
}

func slowLink(q *queue) {
	q.settings.AckWaitMs, q.settings.MaxAttempts, q.settings.Concurrency = shortMs, 1, 20
	q.connectThrough(&link{slow: true})
	for i := range 20 {
		q.add(fmt.Sprint(i), "ok", "padding", strings.Repeat("x", 500_000))
	}
	q.add("large", "ok", "padding", strings.Repeat("x", 2*shortMs*1000)) // takes twice ACKWAIT
	q.start()
	q.awaitCounts(counts{"lag": 0, "pending": 0})
	q.wantCounts(counts{"acked": 21, "dead": 0, "deliveries": 21})
}

// The node gives this reply while its disk fails with errors that pass.
func coldReadsTimeOut(q *queue) {
	q.connectThrough(&link{timeouts: map[string]int{"XREADGROUP": 2, "XACK": 2, "XQ.NACK": 2}})
	retry(q)
}

func lostQuorum(q *queue) {
	l := new(link)
	q.connectThrough(l)
	q.add("a", "wait")
	q.start()
	q.awaitEvent("START a 1")
	p := q.startProducer(q.driver)
	p.send(request{Fields: job("b")})
	q.await(func() error {
		if n := q.do("XLEN", q.settings.Stream); n != int64(2) {
			return fmt.Errorf("%v jobs were added", n)
		}
		return nil
	})
	l.node.Add(1)
	q.finish("a")
	p.send(request{Fields: job("c")})
	p.results()
	q.awaitDone(3)
}

func tlsChecksHost(q *queue) {
	ca := certtest.New(q.t)
	q.settings.CA = ca.Path("ca.pem")
	serveAs := func(host string) {
		ca.Sign(host, func(c *x509.Certificate) { c.IPAddresses, c.DNSNames = nil, []string{host} })
		config := ca.Config(host)
		config.VerifyConnection = func(s tls.ConnectionState) error {
			if s.ServerName != "localhost" {
				q.t.Errorf("the SNI is %q", s.ServerName)
			}
			return nil
		}
		q.connectThrough(&link{tls: config})
	}
	q.add("a", "ok")
	serveAs("other.invalid")
	rejected := q.start()
	rejected.mayExit = true
	if rejected.exitCode() == 0 || !strings.Contains(strings.ToLower(q.output()), "certificate") {
		q.t.Error("the worker has not failed because of the certificate")
	}
	q.wantEvents("")
	serveAs("localhost")
	q.start()
	q.awaitDone(1)
}

// Calls that wait for a connection share the deadline, so that none outlasts the deduplication window.
func addsWithoutReplies(q *queue) {
	const calls = 400
	q.add("first", "ok")
	q.do("XCFGSET", q.settings.Stream, "IDMP-DURATION", 20)
	q.settings.AddTimeoutMs = 7000
	q.connectThrough(&link{mutesAfter: "XADD"})
	var added, unknown, failed int
	_, err := fmt.Sscan(q.call(request{Op: "burst", Count: calls}), &added, &unknown, &failed)
	must.OK(q.t, err)
	stored := slices.Sorted(slices.Values(q.storedNames()))
	if n := len(stored); added != 0 || unknown+failed != calls || n-1 > unknown || len(slices.Compact(stored)) != n {
		q.t.Errorf("%d added, %d unknown and %d failed calls have stored %v", added, unknown, failed, q.storedNames())
	}
}

func (q *queue) storedNames() (names []string) {
	for _, entry := range q.do("XRANGE", q.settings.Stream, "-", "+").([]any) {
		names = append(names, pairs(entry.([]any)[1])["n"].(string))
	}
	return names
}

func causeOfError(q *queue) {
	q.settings.MaxAttempts = 1
	q.add("a", "cause")
	w := q.start()
	q.awaitDone(0)
	w.stop()
	for _, text := range []string{"boom", "root cause"} {
		q.wantDeadLetter(map[string]string{"dead-error": text})
		if !strings.Contains(q.output(), text) {
			q.t.Errorf("the log lacks %q", text)
		}
	}
}

func oddError(q *queue) {
	q.settings.MaxAttempts = 2
	q.add("a", "odd-error")
	w := q.start()
	q.awaitDone(0)
	q.wantEvents("a", "START a 1", "START a 2")
	q.wantDeadLetter(map[string]string{"n": "a"})
	q.add("b", "ok")
	q.awaitDone(1)
	w.stop()
}

func removesIdleConsumers(q *queue) {
	run := func() string {
		w := q.start()
		q.awaitDone(1)
		w.signal(syscall.SIGKILL)
		w.awaitExit(-1)
		return q.groupSettings()
	}
	q.add("a", "ok")
	if got := run(); !strings.Contains(got, "CONSUMERIDLE") {
		q.t.Errorf("a new group keeps the consumers of killed workers: %s", got)
	}
	q.settings.Group = "existing"
	q.do("XGROUP", "CREATE", q.settings.Stream, q.settings.Group, 0)
	if q.driver.isGo() { // it gives its defaults to any group that has delivered nothing
		q.do("XREADGROUP", "GROUP", q.settings.Group, "earlier", "NOACK", "STREAMS", q.settings.Stream, ">")
		q.add("b", "ok")
	}
	if got := run(); strings.Contains(got, "CONSUMERIDLE") {
		q.t.Errorf("the operator's group has a setting that nobody has named: %s", got)
	}
}

func (q *queue) groupSettings() string {
	info, err := q.info()
	must.OK(q.t, err)
	return fmt.Sprint(info["settings"])
}
