//go:build gate

package web

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// A real Prometheus scrapes a node's metrics, and accepts the bundled alerts and dashboard.
func TestPrometheus(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	suite.Tool(t, "prometheus")
	suite.Tool(t, "promtool")
	rules, err := filepath.Abs("../../deploy/prometheus/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("promtool", "check", "rules", rules, dashboardRules(t)).CombinedOutput(); err != nil {
		t.Fatalf("alerts and dashboard: %v\n%s", err, out)
	}
	p := node.NewServer(t, t.TempDir())
	node.MustDo(t, p.Client(), "XADD", "jobs", "*", "task", "a")
	web := regexp.MustCompile(`over HTTP","addr":"([^"]+)"`).FindStringSubmatch(p.Log())
	if web == nil {
		t.Fatalf("no address for HTTP in %s", p.Log())
	}
	dir := t.TempDir()
	conf := filepath.Join(dir, "prometheus.yml")
	text := fmt.Sprintf("global: {scrape_interval: 1s, evaluation_interval: 1s}\nrule_files: [%q]\nscrape_configs: [{job_name: millrace, static_configs: [{targets: [%q]}]}]\n", rules, web[1])
	if err := os.WriteFile(conf, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	addr := ports.Reserve(t)
	cmd := exec.Command("prometheus", "--config.file", conf, "--storage.tsdb.path", filepath.Join(dir, "data"), "--web.listen-address", addr)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cmd.Process.Kill(); cmd.Wait() })
	for query, label := range map[string]string{`redis_commands_total{cmd="xadd"}`: "cmd", "millrace:node": "cluster_id"} {
		waittest.Until(t, "Prometheus has a value for "+query, func() bool { return evaluated(addr, query, label) })
	}
}

// evaluated reports whether a Prometheus query returns a series with the given label.
func evaluated(addr, query, label string) bool {
	resp, err := http.Get("http://" + addr + "/api/v1/query?query=" + url.QueryEscape(query))
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	var said struct {
		Data struct {
			Result []struct{ Metric map[string]string }
		}
	}
	return json.NewDecoder(resp.Body).Decode(&said) == nil && len(said.Data.Result) > 0 && said.Data.Result[0].Metric[label] != ""
}

// dashboardRules writes the dashboard's queries to a rules file that promtool can check.
func dashboardRules(t *testing.T) (path string) {
	t.Helper()
	text, err := os.ReadFile("../../deploy/grafana/millrace.json")
	if err != nil {
		t.Fatal(err)
	}
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	if err := json.Unmarshal(text, &dashboard); err != nil {
		t.Fatal(err)
	}
	rules := "groups:\n- name: dashboard\n  rules:\n"
	n := 0
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			n++
			rules += fmt.Sprintf("  - {record: query_%d, expr: %q}\n", n, strings.ReplaceAll(target.Expr, "$__rate_interval", "5m"))
		}
	}
	path = filepath.Join(t.TempDir(), "dashboard.yml")
	if err := os.WriteFile(path, []byte(rules), 0o600); err != nil || n == 0 {
		t.Fatalf("%d queries: %v", n, err)
	}
	return path
}
