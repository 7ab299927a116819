//go:build gate

package clients

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// Workers on the Python and Node.js packages, and the manual's Ruby worker, complete all jobs, including those held by a dead worker
// and those added after a server crash.
func TestWorkersInOtherLanguagesGoOn(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	for _, c := range []struct {
		language, file, interpreter string
		install                     func(t *testing.T, dir string)
	}{
		{"python", "worker.py", "/usr/bin/python3", func(t *testing.T, dir string) {
			needs(t, "python3-redis", "/usr/bin/python3", "-c", "import redis")
			must.OK(t, os.Symlink(must.Get(filepath.Abs("../../clients/python/src/millrace"))(t), filepath.Join(dir, "millrace")))
		}},
		{"js", "worker.mjs", "node", func(t *testing.T, dir string) {
			needs(t, "clients/node, which clients/install builds", "node", "../../clients/node/dist/index.js")
			must.OK(t, os.Mkdir(filepath.Join(dir, "node_modules"), 0o700))
			must.OK(t, os.Symlink(must.Get(filepath.Abs("../../clients/node"))(t), filepath.Join(dir, "node_modules/millrace")))
		}},
		{"ruby", "worker.rb", "/usr/bin/ruby", func(t *testing.T, _ string) {
			needs(t, "ruby-redis", "/usr/bin/ruby", "-e", `require "redis"`)
		}},
	} {
		t.Run(c.language, func(t *testing.T) {
			dir := t.TempDir()
			c.install(t, dir)
			node.OnStreamAndTopic(t, func(t *testing.T, p *node.Server, data string) {
				workerRecovers(t, p, data, dir, c.language, c.file, c.interpreter)
			})
			if c.language != "ruby" {
				t.Run("guide", func(t *testing.T) { producerGetsResult(t, dir, c.language, c.file, c.interpreter) })
			}
		})
	}
}

// producerGetsResult runs the plain worker and then its producer from the guide to the worker packages.
func producerGetsResult(t *testing.T, dir, language, file, interpreter string) {
	p := node.NewServer(t, t.TempDir())
	page := strings.ReplaceAll(string(must.Get(os.ReadFile("../../docs/build/workers.md"))(t)), "127.0.0.1:6379", p.Addr)
	_, section, _ := strings.Cut(page, "\n## Plain jobs")
	firstWord := map[string]string{"js": "import", "python": "from"}[language]
	blocks := regexp.MustCompile(`\n(\n    `+firstWord+` .*(?:\n+    .*)*)`).FindAllStringSubmatch(section, -1)
	if len(blocks) != 2 {
		t.Fatalf("the page has %d programs, want a worker and a producer", len(blocks))
	}
	program := func(name, code string) *exec.Cmd {
		path := filepath.Join(dir, name+filepath.Ext(file))
		must.OK(t, os.WriteFile(path, []byte(strings.ReplaceAll(code, "\n    ", "\n")), 0o600))
		return exec.Command(interpreter, path)
	}
	node.StartCommand(t, program("mailer", blocks[0][1]))
	c := p.Client()
	waittest.Until(t, "the worker has set the retention", func() bool {
		return strings.Contains(fmt.Sprint(c.Do(t.Context(), "XQ.INFO", "mails").Val()), "MAXAGE")
	})
	if out, err := program("producer", blocks[1][1]).CombinedOutput(); err != nil || string(out) != "sent to ann@example.com\n" {
		t.Errorf("the producer printed %q, %v", out, err)
	}
}

// workerCode returns the source of the worker for a language, which connects to addr.
func workerCode(t *testing.T, language, file, addr string) string {
	if language == "ruby" {
		return node.CodeOn(t, node.QueuesPage, language, "127.0.0.1:6379", addr)
	}
	return strings.ReplaceAll(string(must.Get(os.ReadFile("testdata/package_"+file))(t)), "127.0.0.1:6379", addr)
}

// workerRecovers runs the worker for a language in a directory that contains its dependencies.
func workerRecovers(t *testing.T, p *node.Server, data, baseDir, language, file, interpreter string) {
	c := p.Client()
	add := func(to string) { node.MustDo(t, p.Client(), "XADD", "jobs", "*", "task", "mail", "to", to) }
	node.MustDo(t, c, "XGROUP", "CREATE", "jobs", "crew", "0", "MKSTREAM")
	node.MustDo(t, c, "XQ.SET", "jobs", "GROUP", "crew", "ACKWAIT", 30_000)
	add("ann")
	node.MustDo(t, c, "XREADGROUP", "GROUP", "crew", "dead", "STREAMS", "jobs", ">")
	add("bob")

	code := workerCode(t, language, file, p.Addr)
	if err := os.WriteFile(filepath.Join(baseDir, file), []byte(code), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(interpreter, file)
	cmd.Dir = baseDir
	worker := node.StartCommand(t, cmd)
	// A worker that takes longer than ACKWAIT to start receives ann before bob. Concurrent jobs can print on one line.
	var printed string
	does := func(want string) {
		t.Helper()
		for !strings.Contains(printed, "mail "+want) { // between jobs the worker logs that the server is unreachable
			line, err := worker.ReadString('\n')
			if err != nil {
				t.Fatalf("%v, want %q", err, want)
			}
			printed += line
			t.Logf("%s", line)
		}
	}
	does("bob")
	node.MustDo(t, c, "XQ.SET", "jobs", "GROUP", "crew", "ACKWAIT", 100)
	does("ann")
	waittest.Until(t, "all is acknowledged", func() bool { return c.XPending(t.Context(), "jobs", "crew").Val().Count == 0 })
	p.Kill()
	p = node.NewServer(t, data, "--addr", p.Addr)
	add("cid")
	does("cid")
}
