package clients

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// redis_exporter, in Debian's version and a recent one, logs the same messages and exports the same series for Millrace as for Redis.
// Millrace's own metrics that share a name with the exporter's also have the same labels.
func TestRedisExporter(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	t.Run("debian", func(t *testing.T) { compareExporter(t, suite.Tool(t, "prometheus-redis-exporter")) })
	t.Run("new", func(t *testing.T) {
		dir := t.TempDir()
		build := exec.Command("go", "install", "github.com/oliver006/redis_exporter@v1.74.0")
		build.Env = append(os.Environ(), "GOBIN="+dir, "GOFLAGS=")
		if out, err := build.CombinedOutput(); err != nil {
			suite.Missing(t, "can't be built: %v\n%s", err, out)
		}
		p, has := compareExporter(t, filepath.Join(dir, "redis_exporter"))
		web := regexp.MustCompile(`over HTTP","addr":"([^"]+)"`).FindStringSubmatch(p.Log())
		if web == nil {
			t.Fatalf("no address for HTTP in %s", p.Log())
		}
		own := slices.DeleteFunc(series(t, web[1]), func(s string) bool {
			return !strings.HasPrefix(s, "redis_") || strings.HasPrefix(s, "redis_instance_info")
		})
		if more := difference(withoutValues(own), withoutValues(has)); len(more) > 0 {
			t.Errorf("only the node itself shows:\n%s", strings.Join(more, "\n"))
		}
	})
}

// compareExporter runs the exporter against a Redis and a Millrace with the same data. It returns the Millrace process and the series
// exported for it.
func compareExporter(t *testing.T, program string) (p *node.Server, has []string) {
	t.Helper()
	p = node.NewServer(t, t.TempDir())
	c := goredis.Patient(&redis.Options{Addr: redistest.Start(t)})
	t.Cleanup(func() { c.Close() })
	for _, to := range []redis.UniversalClient{c, goredis.Full(p.Client())} {
		for _, command := range [][]any{
			{"XADD", "jobs", "*", "task", "a"}, {"XADD", "jobs", "*", "task", "b"}, {"XGROUP", "CREATE", "jobs", "crew", "0"},
			{"XREADGROUP", "GROUP", "crew", "ann", "COUNT", "1", "STREAMS", "jobs", ">"}, {"XGROUP", "CREATE", "empty", "crew", "$", "MKSTREAM"},
		} {
			node.MustDo(t, to, command...)
		}
	}
	wants, wantsLog := export(t, program, c.Options().Addr)
	has, log := export(t, program, p.Addr)
	if more := difference(log, wantsLog); len(more) > 0 {
		t.Errorf("it logs only with Millrace:\n%s", strings.Join(more, "\n"))
	}
	isOther := func(series string) bool { return !strings.HasPrefix(series, "redis_stream_") }
	if missing := slices.DeleteFunc(difference(wants, has), isOther); len(missing) > 0 {
		t.Errorf("missing series for streams:\n%s", strings.Join(missing, "\n"))
	}
	return p, has
}

// export runs the exporter against a server. It returns the exported series and the exporter's log lines.
func export(t *testing.T, program, addr string) (shown, logged []string) {
	t.Helper()
	listen := ports.Reserve(t)
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	cmd := exec.Command(program, "-redis.addr", "redis://"+addr, "-check-streams", "*", "-web.listen-address", listen)
	cmd.Stderr = log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		cmd.Process.Kill()
		cmd.Wait()
	}()
	waittest.Until(t, "the exporter answers", func() bool {
		resp, err := http.Get("http://" + listen + "/health")
		return err == nil && resp.Body.Close() == nil
	})
	shown = series(t, listen)
	stamps := regexp.MustCompile(`time="[^"]*"|127\.0\.0\.1:\d+`)
	text, err := os.ReadFile(log.Name())
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		logged = append(logged, stamps.ReplaceAllString(strings.TrimSpace(line), "-"))
	}
	return shown, logged
}

// series scrapes metrics, and returns their names with labels, sorted.
func series(t *testing.T, addr string) []string {
	t.Helper()
	resp, err := http.Get("http://" + addr + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("%s: %v\n%s", resp.Status, err, body)
	}
	all := map[string]bool{}
	label := regexp.MustCompile(`\w+="(?:[^"\\]|\\.)*"`)
	for line := range strings.Lines(string(body)) {
		if name := regexp.MustCompile(`^\w+`).FindString(line); name != "" {
			labels := label.FindAllString(line, -1)
			slices.Sort(labels)
			all[fmt.Sprint(name, labels)] = true
		}
	}
	return slices.Sorted(maps.Keys(all))
}

// withoutValues removes the values of the labels.
func withoutValues(series []string) (names []string) {
	for _, s := range series {
		names = append(names, regexp.MustCompile(`"(?:[^"\\]|\\.)*"`).ReplaceAllString(s, ""))
	}
	return slices.Compact(names)
}

// difference returns the elements of a that are not in b.
func difference(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(s string) bool { return slices.Contains(b, s) })
}
