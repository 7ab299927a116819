package backup

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/backup/backuptest"
	"github.com/millrace-io/millrace/server/backup/standby"
)

// bucket is a local, in-memory S3 store.
type bucket struct {
	*s3mem.Backend
	endpoint    string
	careless    atomic.Bool // ignores create-if-absent, and overwrites existing objects
	opensPrefix atomic.Bool // a GET of a prefix succeeds with no bytes, as in SeaweedFS
}

func newBucket(t *testing.T) *bucket {
	t.Helper()
	b := &bucket{Backend: s3mem.New()}
	if err := b.CreateBucket("bucket"); err != nil {
		t.Fatal(err)
	}
	fake := gofakes3.New(b.Backend).Server()
	s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if b.careless.Load() {
			r.Header.Del("If-None-Match")
		}
		if b.opensPrefix.Load() && r.URL.Path == "/bucket/millrace" {
			w.Header().Set("Last-Modified", "Sat, 26 Dec 2026 12:00:00 GMT")
			return
		}
		fake.ServeHTTP(w, r)
	}))
	t.Cleanup(s3.Close)
	b.endpoint = strings.TrimPrefix(s3.URL, "http://")
	return b
}

func (b *bucket) at(path string) string { return "s3://bucket/" + path + "?endpoint=" + b.endpoint }

func readOnly(t *testing.T, c goredis.Client, words string) {
	t.Helper()
	if err := c.Set(t.Context(), "refused", 1, 0).Err(); err == nil || !strings.HasPrefix(err.Error(), words) {
		t.Errorf("a change gets %v, want %s", err, words)
	}
}

// awaitArchived returns the output of log dump as soon as it contains words. Starting the binary is
// expensive, so it runs only once for each file that the node has archived.
func awaitArchived(t *testing.T, c goredis.Client, words string, args ...string) (out string) {
	t.Helper()
	dumped := ""
	waittest.Until(t, words+" in the archive", func() bool {
		if file := node.InfoField(t, c, "persistence", "archive_file"); file != dumped {
			dumped = file
			out, _ = node.RunProgram(t, append([]string{"log", "dump", "--at", "5m"}, args...)...)
		}
		return strings.Contains(out, words)
	})
	return out
}

// Replays the two example sessions of the manual's archive page, with an encrypted bucket.
func TestArchiveSessions(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; TestFirstBackupHasItsKeyAndItsLog and package sim run the same goroutines")
	t.Parallel()
	playArchiveSessions(t, newBucket(t).at("millrace"))
}

func playArchiveSessions(t *testing.T, location string) {
	home, privateKey := t.TempDir(), backuptest.KeyFile(t)
	settings := []string{"--backup-to", location, "--backup-log", "yes", "--backup-key", backuptest.PublicKey, "--partitions", "2"}
	follow, key := append(slices.Clone(settings), "--follow", "--backup-key-file", privateKey), "--backup-key-file="+privateKey
	p := node.NewServer(t, home, settings...)
	c := p.Client()
	archived := func(name string) string { return awaitArchived(t, c, " "+name, location, "--match", name, key) }
	waittest.Until(t, "a backup", func() bool { return node.InfoField(t, c, "persistence", "backup_last_file") != "" })
	node.MustDo(t, c, "XGROUP", "CREATE", "orders", "billing", "0", "MKSTREAM")
	node.MustDo(t, c, "XADD", "orders", "1-1", "item", strings.Repeat("x", 5000))
	node.MustDo(t, c, "XREADGROUP", "GROUP", "billing", "ann", "STREAMS", "orders", ">")
	node.MustDo(t, c, "SET", "before", "1")
	archived("before") // ensures a recovery point between the two writes
	node.MustDo(t, c, "DEL", "orders")
	node.MustDo(t, c, "SET", "after", "1")
	archived("after")

	lines := strings.Split(strings.TrimSpace(archived("orders")), "\n")
	entry, last, _ := strings.Cut(lines[len(lines)-1], " ")
	if len(lines) != 4 || !strings.HasSuffix(last, "db 0 DEL orders") || !strings.HasSuffix(lines[1], "xxx...(5000 bytes)") {
		t.Fatal(lines)
	}
	dir := filepath.Join(t.TempDir(), "new")
	node.Prints(t, "--backup-key-file", "restore", location, "--before", entry, "--dir", dir)
	node.Prints(t, "the first excluded command is DEL orders", "restore", location, "--before", entry, "--dir", dir, key)
	restored := node.NewServer(t, dir).Client()
	if got := fmt.Sprint(node.MustDo(t, restored, "XPENDING", "orders", "billing"), node.MustDo(t, restored, "EXISTS", "after")); got != "[1 1-1 1-1 [[ann 1]]] 0" {
		t.Errorf("the restored node has %s", got)
	}
	node.Prints(t, "1 of 1 keys", "import", "--from", location, "--before", entry, "--match", "orders", "--addr", p.Addr, key)
	node.MustDo(t, c, "SET", "imported", "1")
	archived("imported")

	// Only this part uses a lease, because on a busy machine the lease can expire at any time, and writes are then rejected.
	leased := append(slices.Clone(settings), "--backup-log-within", "3s")
	p.MustStop()
	p = node.NewServer(t, home, leased...)
	c = p.Client()
	waittest.Until(t, "the primary has the lease", func() bool {
		err := c.Set(t.Context(), "leased", 1, 0).Err()
		if err != nil && err.Error() != standby.ErrBehind.Error() {
			t.Fatal(err)
		}
		return err == nil
	})
	archived("leased")
	standby := node.NewServer(t, t.TempDir(), follow...)
	readOnly(t, standby.Client(), "READONLY this is a standby")
	node.Prints(t, "is still writing to the archive", "cluster", "promote", "--addr", standby.Addr)
	p.Kill()
	node.Prints(t, "is now the primary, with all writes acknowledged before", "cluster", "promote", "--addr", standby.Addr, "--force")
	c = standby.Client()
	node.MustDo(t, c, "XADD", "orders", "2-1", "item", "8")
	p = node.NewServer(t, home, leased...)
	readOnly(t, p.Client(), "READONLY replaced by cluster")
	p.MustStop()
	p = node.NewServer(t, t.TempDir(), follow...)
	node.Prints(t, "all writes are archived", "cluster", "demote", "--addr", standby.Addr)
	node.Prints(t, "with all writes of the previous primary", "cluster", "promote", "--addr", p.Addr)
	if n := node.MustDo(t, p.Client(), "XLEN", "orders"); n != int64(2) {
		t.Errorf("at home orders has %v entries", n)
	}
	readOnly(t, c, "READONLY this is a standby")
	node.Prints(t, "The archive is intact.", "check", location, key)
}

// Settings that are changed together with backup-to apply to the backup that the change starts.
func TestFirstBackupHasItsKeyAndItsLog(t *testing.T) {
	t.Parallel()
	location, c := t.TempDir(), node.NewServer(t, t.TempDir()).Client()
	node.MustDo(t, c, "CONFIG", "SET", "backup-to", location, "backup-log", "yes", "backup-key", backuptest.PublicKey)
	name := ""
	waittest.Until(t, "a backup", func() bool {
		made, _ := filepath.Glob(filepath.Join(location, "*Z.backup"))
		name = strings.Join(made, "")
		return name != ""
	})
	node.Prints(t, "the file is encrypted", "check", name)
	node.Prints(t, "The archive is intact.", "check", location, "--backup-key-file", backuptest.KeyFile(t))
}

func TestStoreThatOverwritesGetsNoChain(t *testing.T) {
	t.Parallel()
	b := newBucket(t)
	b.careless.Store(true)
	p := node.NewServer(t, t.TempDir(), "--backup-to", b.at("millrace"), "--backup-log", "yes")
	waittest.Until(t, "a warning", func() bool { return strings.Contains(p.Log(), "does not support atomic create-if-absent") })
	node.Prints(t, "The archive cannot start", "top", "--once", "--addr", p.Addr)
	if file := node.InfoField(t, p.Client(), "persistence", "archive_file"); file != "0" {
		t.Errorf("it has written file %s", file)
	}
}

func TestPrefixThatOpensAsAnEmptyFileIsAValidLocation(t *testing.T) {
	t.Parallel()
	b := newBucket(t)
	c := node.NewServer(t, t.TempDir(), "--backup-to", b.at("millrace"), "--backup-log", "yes").Client()
	waittest.Until(t, "a backup", func() bool { return node.InfoField(t, c, "persistence", "backup_last_file") != "" })
	b.opensPrefix.Store(true)
	node.Prints(t, "The archive is intact.", "check", b.at("millrace"))
}

func TestStandbyOffersNoButtonsThatWrite(t *testing.T) {
	t.Parallel()
	settings := []string{"--backup-to", t.TempDir(), "--backup-log", "yes"}
	primary := node.NewServer(t, t.TempDir(), settings...)
	c := primary.Client()
	waittest.Until(t, "a backup", func() bool { return node.InfoField(t, c, "persistence", "backup_last_file") != "" })
	standby := node.NewServer(t, t.TempDir(), append(settings, "--follow")...)
	for p, want := range map[*node.Server]bool{primary: true, standby: false} {
		if page := node.GetPage(t, p.Console()+"/users?user=carol"); strings.Contains(page, "Preview command") != want {
			t.Errorf("the form is offered: want %v in\n%s", want, page)
		}
	}
}

// Each script runs longer than the usual timeout for a consistent cut.
func TestBusyPartitionReachesARecoveryPoint(t *testing.T) {
	suite.Heavy(t, suite.Trials, "keeps the CPUs busy for a minute; see TestSlowPartitionsReachARecoveryPoint of package sim")
	cluster := node.NewCluster(t, "--partitions", "2", "--backup-to", t.TempDir(), "--backup-log", "yes", "--backup-log-within", "30s")
	c := cluster.Nodes[0].Client()
	waittest.Until(t, "the lease", func() bool { return node.CodeOf(c, "SET", "probe", "1") == "" })
	var busy sync.WaitGroup
	defer busy.Wait()
	end := time.Now().Add(50 * time.Second)
	for i := range 2 {
		scripts := cluster.Nodes[i].Client()
		busy.Go(func() {
			for time.Now().Before(end) {
				if err := scripts.Eval(t.Context(), "for i = 1, 2e7 do end return redis.call('incr', KEYS[1])", []string{"busy"}).Err(); err != nil {
					t.Errorf("a script gets %v", err)
					return
				}
			}
		})
	}
	time.Sleep(10 * time.Second)
	node.MustDo(t, c, "MILLRACE", "BACKUP", "NOW")
}
