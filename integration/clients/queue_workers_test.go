//go:build gate

package clients

import (
	"fmt"
	"net"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/node"
)

// Workers that use only XREADGROUP and XACK complete every job of a work queue, even those delivered to a dead worker.
func TestPlainWorkersFinishAWorkQueue(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	needs(t, "python3-redis", "/usr/bin/python3", "-c", "import redis")
	for name, program := range map[string][]string{
		"redis-py": {".", "/usr/bin/python3", "worker.py"}, "ioredis": {node.InstallPrograms(t, node.RedisPrograms), "node", "worker.mjs"},
	} {
		t.Run(name, func(t *testing.T) {
			p := node.NewServer(t, t.TempDir())
			c := p.Client()
			node.MustDo(t, c, "XGROUP", "CREATE", "jobs", "crew", "0", "MKSTREAM")
			node.MustDo(t, c, "XQ.SET", "jobs", "GROUP", "crew", "ACKWAIT", 300, "DEADLETTER", 5, "{jobs}.dead")
			node.MustDo(t, c, "XQ.SET", "jobs", "MAXLEN", 0, "ACKED")
			var want []string
			for n := range 10 {
				want = append(want, fmt.Sprint("job", n))
				node.MustDo(t, c, "XADD", "jobs", "*", "task", want[n])
			}
			node.MustDo(t, c, "XREADGROUP", "GROUP", "crew", "dead", "COUNT", 5, "STREAMS", "jobs", ">")
			node.MustDo(t, c, "XQ.SCHEDULE", "jobs", "stop", "IN", time.Second.Milliseconds(), "*", "task", "stop")
			host, port, err := net.SplitHostPort(p.Addr)
			if err != nil {
				t.Fatal(err)
			}
			run := exec.CommandContext(t.Context(), program[1], program[2], host, port)
			run.Dir = program[0]
			out, err := run.CombinedOutput()
			got := strings.Fields(string(out))
			slices.Sort(got)
			if err != nil || !slices.Equal(got, append(want, "stop")) {
				t.Errorf("%v\n%s", err, out)
			}
			if n := node.MustDo(t, c, "XLEN", "jobs"); n != int64(0) {
				t.Errorf("%v jobs are left", n)
			}
			p.MustStop()
		})
	}
}
