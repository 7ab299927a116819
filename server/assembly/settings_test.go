package assembly

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/certtest"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
)

// lags is a value for a setting of the cluster, as a node's file may have it.
func lags(value string) func(*config.Config) {
	return func(c *config.Config) { c.GroupMayLag = config.GroupLags(value) }
}

// goesBy reports whether a node goes by a value.
func goesBy(t *testing.T, p *process, value string) func() bool {
	c := dial(t, p)
	return func() bool {
		return fmt.Sprint(c.Must(t, "CONFIG GET group-may-lag")) == "[group-may-lag "+value+"]"
	}
}

func (p *process) looksAtSettings() bool {
	for _, item := range p.collector.Report().Findings {
		if item.Kind == "setting-overruled" {
			return true
		}
	}
	return false
}

func TestSettingOfTheClusterHoldsOnAllNodesAndStays(t *testing.T) {
	t.Parallel()
	first := start(t, newDisk(), clustered(nil), lags("1s"))
	disk := newDisk()
	second := start(t, disk, clustered(first), lags("2s"))
	if !goesBy(t, first, "1s")() || !goesBy(t, second, "2s")() {
		t.Error("before CONFIG SET a node does not go by its own value")
	}
	dial(t, second).Must(t, "CONFIG SET group-may-lag 3s notify-keyspace-events KEA")
	waittest.Until(t, "the first node follows", goesBy(t, first, "3s"))
	third := start(t, newDisk(), clustered(first))
	if !goesBy(t, third, "3s")() {
		t.Error("a node that joins does not follow")
	}
	waittest.Until(t, "all are voters", func() bool { return first.votersEverywhere(3) && third.votersEverywhere(3) })
	must.OK(t, second.stop(t))
	second = start(t, disk, clustered(nil), lags("2s"))
	if !goesBy(t, second, "3s")() {
		t.Error("a node that starts again does not follow")
	}
	if c := second.live.Config(); c.NotifyKeyspaceEvents != "AKE" {
		t.Errorf("notify-keyspace-events is %s", c.NotifyKeyspaceEvents)
	}
	if !second.looksAtSettings() {
		t.Error("the overview does not tell that the node's own value is another one")
	}
	dial(t, first).Must(t, "MILLRACE SETTINGS RESET group-may-lag")
	waittest.Until(t, "the second node goes by its own value", goesBy(t, second, "2s"))
	if !goesBy(t, first, "1s")() {
		t.Error("the first node does not")
	}
	waittest.Until(t, "there is nothing to look at", func() bool { return !second.looksAtSettings() })
}

// A node on its own keeps its settings, takes them along into a cluster, and they are recovered from either.
func TestSettingsOfANodeOnItsOwnStay(t *testing.T) {
	t.Parallel()
	disk := newDisk()
	p := start(t, disk)
	dial(t, p).Must(t, "CONFIG SET group-may-lag 3s")
	stop := func() {
		t.Helper()
		must.OK(t, p.stop(t))
	}
	recovers := func(to string) {
		t.Helper()
		if _, err := recoverOn(t, disk, to, servertest.DataDir); err != nil {
			t.Fatal(err)
		}
		q := start(t, disk, func(c *config.Config) { c.Dir = to })
		if !goesBy(t, q, "3s")() {
			t.Errorf("not recovered into %s", to)
		}
	}
	stop()
	recovers("/recovered-alone")
	p = start(t, disk, lags("1s"))
	if !goesBy(t, p, "3s")() {
		t.Error("not kept over a restart")
	}
	if text := fmt.Sprintf("%s", dial(t, p).Must(t, "MILLRACE SETTINGS")); !strings.Contains(text, `{"setting":"group-may-lag","value":"3s","from":"CONFIG SET","instead_of":{"value":"1s","from":"program"}}`) {
		t.Errorf("shown as %s", text)
	}
	stop()
	p = start(t, disk, clustered(nil), func(c *config.Config) { c.Partitions = 1 })
	second := start(t, newDisk(), clustered(p))
	if !goesBy(t, p, "3s")() || !goesBy(t, second, "3s")() {
		t.Error("not taken along into the cluster")
	}
	if _, err := disk.Stat(filepath.Join(servertest.DataDir, cluster.SettingsFile)); !errors.Is(err, os.ErrNotExist) {
		t.Error("the member keeps what it had on its own, too")
	}
	waittest.Until(t, "both are voters", func() bool { return p.votersEverywhere(2) && second.votersEverywhere(2) })
	stop()
	must.OK(t, second.stop(t))
	recovers("/recovered-member")
}

func TestDamagedSettingsEndTheStart(t *testing.T) {
	disk := newDisk()
	p := start(t, disk)
	dial(t, p).Must(t, "CONFIG SET group-may-lag 3s")
	must.OK(t, p.stop(t))
	f, err := disk.OpenFile(filepath.Join(servertest.DataDir, cluster.SettingsFile), os.O_RDWR, 0)
	must.OK(t, err)
	if _, err := f.WriteAt([]byte("x"), 5); err != nil {
		t.Fatal(err)
	}
	f.Close()
	if err := launch(t, disk, servertest.Config()).wait(t); EndingOf(err) != Damaged || !errors.Is(err, cluster.ErrSettings) || !strings.Contains(err.Error(), servertest.DataDir+"/settings.json") {
		t.Errorf("ended with %v", err)
	}
}

// Certificates on the TLS port are worth nothing while another door stands open.
func TestWarnsOfAddressesWithoutCertificates(t *testing.T) {
	const line = "it requires neither a password nor a client certificate"
	ca := certtest.New(t)
	ca.Sign("node", nil)
	for name, row := range map[string]struct {
		change func(*config.Config)
		warns  int
	}{
		"both open":         {func(*config.Config) {}, 2},
		"HTTP open":         {func(c *config.Config) { c.Addr = "127.0.0.1:0" }, 1},
		"only TLS":          {func(c *config.Config) { c.Addr = "" }, 0},
		"with a password":   {func(c *config.Config) { c.RequirePass = "secret" }, 0},
		"no certificates":   {func(c *config.Config) { c.TLSAuthClients = config.TLSAuthNo }, 0},
		"only this machine": {func(c *config.Config) { c.ProtectedMode = true }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			var log bytes.Buffer
			p := run(t, func() (*Node, error) {
				return openFS(newDisk(), servertest.Config(secured(ca), func(c *config.Config) {
					c.Addr, c.HTTPAddr, c.ProtectedMode, c.TLSAuthClients = ":0", ":0", false, config.TLSAuthYes
				}, row.change), slog.New(slog.NewTextHandler(&log, nil)))
			}).awaitReady(t)
			must.OK(t, p.stop(t))
			if n := strings.Count(log.String(), line); n != row.warns {
				t.Errorf("%d warnings, want %d:\n%s", n, row.warns, log.String())
			}
		})
	}
}

// A node that others can reach, and that would turn them all away, says so before anything else, at each start.
func TestFirstLineSaysWhatToSet(t *testing.T) {
	t.Parallel()
	const line = "level=WARN msg=\"no password is set, so only local clients are accepted: set MILLRACE_REQUIREPASS, or MILLRACE_PROTECTED_MODE=no"
	everywhere := func(c *config.Config) { c.Addr, c.HTTPAddr, c.ProtectedMode = ":0", "", true }
	for name, row := range map[string]struct {
		change func(*config.Config)
		warns  bool
	}{
		"everywhere":                 {func(*config.Config) {}, true},
		"with a password":            {func(c *config.Config) { c.RequirePass = "secret" }, false},
		"without the protected mode": {func(c *config.Config) { c.ProtectedMode = false }, false},
		"on this machine":            {func(c *config.Config) { c.Addr = "127.0.0.1:0" }, false},
	} {
		t.Run(name, func(t *testing.T) {
			disk := newDisk()
			for start := range 3 {
				var log bytes.Buffer
				p := run(t, func() (*Node, error) {
					return openFS(disk, servertest.Config(everywhere, row.change), slog.New(slog.NewTextHandler(&log, nil)))
				}).awaitReady(t)
				if start == 1 {
					dial(t, p).Do(t, "ACL SETUSER default >secret")
				}
				must.OK(t, p.stop(t))
				first, _, _ := strings.Cut(log.String(), "\n")
				warned := strings.Count(log.String(), line)
				if start == 0 && row.warns != strings.Contains(first, line) {
					t.Errorf("begins with %s", first)
				}
				if want := row.warns && start < 2; want != (warned == 1) || warned > 1 {
					t.Errorf("start %d: %d warnings:\n%s", start, warned, log.String())
				}
			}
		})
	}
}
