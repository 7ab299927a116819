package assembly

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
)

func (p *process) scrape(t *testing.T, login string) (status int, body string) {
	t.Helper()
	r, err := http.NewRequest("GET", "http://"+p.http.addr()+"/metrics", nil)
	must.OK(t, err)
	if login != "" {
		r.SetBasicAuth("default", login)
	}
	client := http.Client{Timeout: patience, Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Do(r)
	must.OK(t, err)
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	must.OK(t, err)
	return resp.StatusCode, string(b)
}

// The figures of streams are read while commands change them. The race detector looks on.
func TestScrapeWhileStreamsChange(t *testing.T) {
	p := start(t, newDisk(), servertest.OnHTTP("auto"))
	c, done := dial(t, p), make(chan struct{})
	c.Must(t, "XGROUP CREATE s g 0 MKSTREAM")
	go func() {
		defer close(done)
		for range 20 {
			if status, _ := p.scrape(t, ""); status != http.StatusOK {
				t.Errorf("status %d", status)
			}
		}
	}()
	for i := 0; ; i++ {
		select {
		case <-done:
			return
		default:
		}
		c.Must(t, "XADD s * f v")
		c.Must(t, fmt.Sprintf("XREADGROUP GROUP g c%d STREAMS s >", i%3))
		c.Must(t, "XAUTOCLAIM s g other 0 0 COUNT 1")
	}
}

func TestScrape(t *testing.T) {
	p := start(t, newDisk(), servertest.OnHTTP("auto"), servertest.InPartitions(3))
	c := dial(t, p)
	for range 5 {
		c.Do(t, "XADD jobs * task a")
	}
	c.Do(t, "XADD")
	c.Do(t, "XGROUP CREATE jobs crew 0")
	c.Do(t, "XREADGROUP GROUP crew ann COUNT 2 STREAMS jobs >")
	c.Do(t, "XREADGROUP GROUP crew ann STREAMS jobs 0")
	status, body := p.scrape(t, "")
	if status != http.StatusOK {
		t.Fatalf("%d: %s", status, body)
	}
	for _, want := range []string{
		`redis_commands_total{cmd="xadd"} 5`, `redis_commands_rejected_calls_total{cmd="xadd"} 1`, `redis_errors_total{err="ERR"} 1`,
		`redis_db_keys{db="db0"} 1`, `redis_stream_length{db="db0",stream="jobs"} 5`, `redis_stream_group_lag{db="db0",stream="jobs",group="crew"} 3`,
		`millrace_group_deliveries_total{db="db0",stream="jobs",group="crew"} 4`, `millrace_group_redeliveries_total{db="db0",stream="jobs",group="crew"} 2`,
		`millrace_redeliveries_total{partition="1"} 2`, `millrace_partition_leads{partition="2"} 1`, `millrace_partition_has_leader{partition="2"} 1`, `redis_connected_clients 1`,
	} {
		if !strings.Contains(body, "\n"+want+"\n") {
			t.Errorf("no line %s in\n%s", want, body)
		}
	}
	for _, name := range []string{"sync", "commit"} {
		if strings.Contains(body, "\nmillrace_"+name+"_seconds_count 0\n") || !strings.Contains(body, "\nmillrace_"+name+`_seconds_bucket{le="0.0001"} `) {
			t.Errorf("no %s was timed in\n%s", name, body)
		}
	}
	c.Do(t, "CONFIG SET requirepass sesame")
	if status, _ := p.scrape(t, ""); status != http.StatusUnauthorized {
		t.Errorf("without the password: %d", status)
	}
	if status, body := p.scrape(t, "sesame"); status != http.StatusOK {
		t.Errorf("with the password: %d %s", status, body)
	}
	c.Do(t, "ACL SETUSER default resetkeys")
	if _, body := p.scrape(t, "sesame"); !strings.Contains(body, "\nmillrace_streams_unreadable 1\n") {
		t.Errorf("a user without the right to read keys is not told:\n%s", body)
	}
}

// Alerts go by what nodes tell of each other: a node that is down can't be told from one that refuses the scraper's password
// otherwise, nor a partition without a leader from one whose leader is not scraped.
func TestNodesTellOfEachOtherInMetrics(t *testing.T) {
	t.Parallel()
	nodes, _ := threeNodes(t, servertest.OnHTTP("auto"))
	cluster := nodes[0].disk.DataDir.Node().ClusterID
	tells := func(p *process, lines ...string) func() bool {
		return func() bool {
			_, body := p.scrape(t, "")
			return !slices.ContainsFunc(lines, func(line string) bool { return !strings.Contains(body, "\n"+line+"\n") })
		}
	}
	linked := func(to *process, is int) string {
		return fmt.Sprintf(`millrace_node_linked{node_id="%s"} %d`, to.disk.DataDir.Node().ID, is)
	}
	for _, p := range nodes {
		waittest.Until(t, "all are linked, and know the leaders", tells(p, fmt.Sprintf(`millrace_node_info{cluster_id="%s",node_id="%s"} 1`, cluster, p.disk.DataDir.Node().ID),
			linked(nodes[0], 1), linked(nodes[1], 1), linked(nodes[2], 1), `millrace_partition_has_leader{partition="0"} 1`, `millrace_partition_has_leader{partition="1"} 1`))
	}
	_ = nodes[0].stop(t)
	waittest.Until(t, "one is down, and others lead", tells(nodes[1], linked(nodes[0], 0), linked(nodes[2], 1), `millrace_partition_has_leader{partition="0"} 1`, `millrace_partition_has_leader{partition="1"} 1`))
	_ = nodes[2].stop(t)
	waittest.Until(t, "nobody leads", tells(nodes[1], linked(nodes[2], 0), linked(nodes[1], 1), `millrace_partition_has_leader{partition="0"} 0`, `millrace_partition_has_leader{partition="1"} 0`))
}

// Workers with an old password must not lock out those beside them that have the right one.
func TestRightLoginsPassWhileWrongOnesWait(t *testing.T) {
	t.Parallel()
	p := start(t, newDisk(), servertest.OnHTTP("auto"))
	dial(t, p).Must(t, "CONFIG SET requirepass sesame")
	for range 200 { // the first ten are answered at once, all others late
		must.OK(t, dial(t, p).SendLines("AUTH thyme"))
	}
	dial(t, p).Must(t, "AUTH sesame")
	if status, body := p.scrape(t, "sesame"); status != http.StatusOK {
		t.Errorf("over HTTP: %d %s", status, body)
	}
}

// A login that was taken back ends at once, also for calls that share connections.
func TestChangeOfUsersHoldsAtOnceForTheAPI(t *testing.T) {
	t.Parallel()
	p := start(t, newDisk(), servertest.OnHTTP("auto"))
	operator := dial(t, p)
	operator.Must(t, "XADD s * f v")
	call := func(login string) int {
		t.Helper()
		r, err := http.NewRequest("GET", "http://"+p.http.addr()+"/v1/streams/s/entries", nil)
		must.OK(t, err)
		name, password, _ := strings.Cut(login, ":")
		r.SetBasicAuth(name, password)
		resp, err := http.DefaultClient.Do(r)
		must.OK(t, err)
		defer resp.Body.Close()
		return resp.StatusCode
	}
	for _, row := range []struct {
		rules, login string
		status       int
	}{
		{"on >old ~* +@all", "ann:old", 200},
		{">new <old", "ann:old", 401},
		{"+@all", "ann:new", 200},
		{"off", "ann:new", 401},
		{"on", "ann:new", 200},
		{"-xrange", "ann:new", 403},
	} {
		operator.Must(t, "ACL SETUSER ann "+row.rules)
		if status := call(row.login); status != row.status {
			t.Errorf("after %s, %s gets %d, want %d", row.rules, row.login, status, row.status)
		}
	}
}

// What comes bit by bit must not wait in a proxy. nginx keeps 4 KB of other answers.

// The dashboard and the alerts stand beside the program, and ask for its metrics by name.
func TestDashboardAndAlertsAskForWhatIsExported(t *testing.T) {
	p := start(t, newDisk(), servertest.OnHTTP("auto"), func(c *config.Config) { c.BackupTo, c.BackupLog = "/", true })
	c := dial(t, p)
	c.Do(t, "SET k v EX 100")
	c.Do(t, "XADD jobs * task a")
	c.Do(t, "XGROUP CREATE jobs crew 0")
	c.Do(t, "XREADGROUP GROUP crew ann STREAMS jobs >")
	c.Do(t, "XQ.TOPIC orders SHARDS 1")
	c.Do(t, "XADD")
	_, body := p.scrape(t, "")
	name := regexp.MustCompile(`\b(?:redis|millrace)_[a-z_]+\b`)
	exported := map[string]bool{}
	for line := range strings.Lines(body) {
		exported[name.FindString(line)] = !strings.HasPrefix(line, "#") || exported[name.FindString(line)]
	}
	exported["millrace_partition_behind_entries"], exported["millrace_node_linked"] = true, true // in a cluster only
	exported["millrace_standby_behind_seconds"] = true                                           // on a standby only
	exported["millrace_disk_fault"], exported["millrace_link_fault"] = true, true                // during a fault only
	for _, path := range []string{"../../deploy/prometheus/alerts.yml", "../../deploy/grafana/millrace.json"} {
		text, err := os.ReadFile(path)
		must.OK(t, err)
		asked := name.FindAllString(string(text), -1)
		if len(asked) < 10 {
			t.Errorf("%s asks for %d metrics", path, len(asked))
		}
		for _, m := range asked {
			if !exported[m] {
				t.Errorf("%s asks for %s, which no node exports", path, m)
			}
		}
	}
}

// An address that the settings name must be free; the one that follows from addr need not be.
func TestHTTPAddressThatIsTaken(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must.OK(t, err)
	defer ln.Close()
	p := launch(t, newDisk(), servertest.Config(servertest.OnHTTP(ln.Addr().String())))
	if err := p.wait(t); err == nil || !strings.Contains(err.Error(), "--http-addr") {
		t.Errorf("a start with a taken address: %v", err)
	}
	addr := fmt.Sprintf("127.0.0.1:%d", ln.Addr().(*net.TCPAddr).Port-2000)
	h, err := complete(Outside{}).Web.listen(servertest.Config(servertest.OnHTTP("auto"), func(c *config.Config) { c.Addr = addr }), addr, nil, discard)
	if err != nil || h != nil {
		t.Errorf("a start whose port for HTTP is taken, and was not chosen: %v, %v", h, err)
	}
}
