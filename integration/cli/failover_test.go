package cli

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// All commands are connected to the leader of a playground when it is killed.
func TestCLIOutlastsTheLeader(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further kill -9 test; see TestKillLosesNothingAcknowledged")
	t.Parallel()
	host := node.NewShell(t, ports.Reserve(t))
	playground := host.Start("MILLRACE_REQUIREPASS=ignored millrace playground --port 0")
	playground.Awaits("Ctrl-C")
	leader := regexp.MustCompile(`(\S+) +(\d+) +leader`).FindStringSubmatch(playground.Output())
	sh := node.NewShell(t, leader[1])
	sh.Do("XQ.TOPIC topic SHARDS 4 KEY k")
	sh.Do("XGROUP CREATE jobs g 0 MKSTREAM")
	sh.Do("XQ.SET jobs GROUP g ACKWAIT 1000 DEADLETTER 1 {jobs}.dead")
	sh.Do("XQ.ALTER jobs GROUP g HISTORY 600000")
	waiter := sh.Start("millrace job wait jobs " + sh.Do("XADD jobs * f v"))
	waittest.Until(t, "job wait blocks", func() bool { return strings.Contains(sh.Do("INFO clients"), "blocked_clients:1") })
	const count = 3000
	var producers, readers, benches []*node.Background
	for name, flags := range map[string]string{"stream": "", "topic": " --shards 4"} {
		producer := sh.Start("millrace produce " + name)
		fmt.Fprint(producer.Input, numbered(0, 10))
		producers, benches = append(producers, producer), append(benches, sh.Start("millrace bench --rate 50 --duration 1h --consumers 1"+flags))
		readers = append(readers, sh.Start("millrace tail -f --all "+name), sh.Start("millrace consume -g g --ack-wait 10m --exclusive "+name))
	}
	for i, reader := range readers {
		reader.Awaits(`"n": "9"`)
		benches[i/2].Awaits("Writing")
	}
	for _, producer := range producers {
		fmt.Fprint(producer.Input, numbered(10, count/2))
	}
	pid, _ := strconv.Atoi(leader[2])
	must.OK(t, syscall.Kill(pid, syscall.SIGKILL))
	follower := regexp.MustCompile(`(\S+) +\d+ +follower`).FindStringSubmatch(playground.Output())
	var admins []*node.Background
	for _, line := range []string{
		"group create topic other", "stream create new --shards 2", "stream info topic", "schedule add timed once --at 'tomorrow 9:00' a=b", "dlq list jobs",
	} {
		admins = append(admins, sh.Start(fmt.Sprintf("millrace %s -u 'redis://%s?addr=%s'", line, leader[1], follower[1])))
	}
	for _, admin := range admins {
		admin.Exits(0)
	}
	sh.Succeeds("millrace consume jobs -g g --ack-wait 10m -n 1 --addr " + follower[1])
	waiter.Exits(0, "is unavailable", "done")
	for _, producer := range producers {
		fmt.Fprint(producer.Input, numbered(count/2, count))
		producer.Input.Close()
		producer.Exits(0, "is unavailable", "Stored 3,000 records")
	}
	for _, reader := range readers {
		for n := count - 10; n < count; n++ {
			reader.Awaits(fmt.Sprintf(`"n": "%d"`, n))
		}
		wantNumbered(t, reader.Output(), count)
	}
	for _, bench := range benches {
		bench.Awaits("Connected")
		must.OK(t, bench.Process.Signal(syscall.SIGINT))
		bench.Exits(0, "fsync always", ": 0 lost, 0 duplicated, 0 reordered")
	}
	playground.Awaits("runs again")
	must.OK(t, playground.Process.Signal(syscall.SIGINT))
	playground.Exits(0)
	if left, _ := filepath.Glob(filepath.Join(host.Dir, "millrace-*")); len(left) > 0 || redistest.Answers(follower[1]) {
		t.Errorf("the playground has left a node, or %v", left)
	}
}

func TestBenchReportsWhatAKilledRedisLoses(t *testing.T) {
	t.Parallel()
	addr := ports.Reserve(t)
	args := []string{"--port", node.PortOf(addr), "--bind", "127.0.0.1", "--save", "", "--dir", t.TempDir()}
	server, ended := redistest.Run(t, addr, redistest.Program(t), args...)
	sh := node.NewShell(t, addr)
	bench := sh.Start("millrace bench --rate 200 --duration 1h --producers 1 --pipeline 1")
	waittest.Until(t, "acknowledged entries", func() bool {
		return sh.XLen(t.Context(), sh.RandomKey(t.Context()).Val()).Val() > 1
	})
	must.OK(t, server.Kill())
	<-ended
	redistest.Run(t, addr, redistest.Program(t), args...)
	bench.Awaits("Connected")
	must.OK(t, bench.Process.Signal(syscall.SIGINT))
	if out := bench.Exits(1, "fsync never", " lost,"); strings.Contains(out, ": 0 lost") {
		t.Error(out)
	}
}

func TestBenchCountsTheEntriesThatAStallDelays(t *testing.T) {
	suite.Heavy(t, suite.Gate, "waits for a pause")
	onEachKind(t, "redis", func(sh *node.Shell) {
		bench := sh.Start("millrace bench --rate 50 --duration 1s --producers 2 --pipeline 50")
		bench.Awaits("Writing")
		sh.Do("CLIENT PAUSE 2500 WRITE")
		bench.Exits(0, "50 acknowledged")
	})
}
