//go:build gate

package integration

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// The manual's Python and Node.js workers complete all jobs, including those held by a dead worker and those added after a server
// crash.
func TestWorkersInOtherLanguagesGoOn(t *testing.T) {
	trial(t)
	t.Parallel()
	t.Run("python", func(t *testing.T) {
		needs(t, "python3-redis", "/usr/bin/python3", "-c", "import redis")
		onStreamAndTopic(t, func(t *testing.T, p *process, data string) {
			workerRecovers(t, p, data, t.TempDir(), "python", "worker.py", "/usr/bin/python3")
		})
	})
	t.Run("js", func(t *testing.T) {
		installed := installNode(t, redisPrograms)
		onStreamAndTopic(t, func(t *testing.T, p *process, data string) {
			workerRecovers(t, p, data, installed, "js", "worker-of-the-page.mjs", "node")
		})
	})
}

// workerRecovers runs the worker for a language in a directory that contains its dependencies.
func workerRecovers(t *testing.T, p *process, data, baseDir, language, file, interpreter string) {
	c := p.client()
	add := func(to string) { mustDo(t, p.client(), "XADD", "jobs", "*", "task", "mail", "to", to) }
	mustDo(t, c, "XGROUP", "CREATE", "jobs", "crew", "0", "MKSTREAM")
	add("ann")
	mustDo(t, c, "XREADGROUP", "GROUP", "crew", "dead", "STREAMS", "jobs", ">")
	add("bob")

	code := codeOn(t, queuesPage, language, "127.0.0.1:6379", p.Addr)
	if err := os.WriteFile(filepath.Join(baseDir, file), []byte(code), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(interpreter, file)
	cmd.Dir = baseDir
	worker := startCommand(t, cmd)
	printed := map[string]bool{} // a worker that takes longer than ACKWAIT to start receives ann before bob
	does := func(want string) {
		t.Helper()
		for !printed["mail "+want+"\n"] { // between jobs the worker logs that the server is unreachable
			line, err := worker.ReadString('\n')
			if err != nil {
				t.Fatalf("%v, want %q", err, want)
			}
			printed[line] = true
			t.Logf("%s", line)
		}
	}
	does("bob")
	mustDo(t, c, "XQ.SET", "jobs", "GROUP", "crew", "ACKWAIT", 100)
	does("ann")
	waittest.Until(t, "all is acknowledged", func() bool { return c.XPending(t.Context(), "jobs", "crew").Val().Count == 0 })
	p.kill()
	p = serve(t, data, "--addr", p.Addr)
	add("cid")
	does("cid")
}
