package integration

import (
	"fmt"
	"io"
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
	"github.com/redis/go-redis/v9"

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

// prints runs the binary and returns its output, which must contain words.
func prints(t *testing.T, words string, args ...string) string {
	t.Helper()
	out, err := run(t, args...)
	if !strings.Contains(out, words) {
		t.Fatalf("%v: %v, and no %q in\n%s", args, err, words, out)
	}
	return out
}

func readOnly(t *testing.T, c *redis.Client, words string) {
	t.Helper()
	if err := c.Set(t.Context(), "refused", 1, 0).Err(); err == nil || !strings.HasPrefix(err.Error(), words) {
		t.Errorf("a change gets %v, want %s", err, words)
	}
}

// awaitArchived returns the output of log dump as soon as it contains words. Starting the binary is
// expensive, so it runs only once for each file that the node has archived.
func awaitArchived(t *testing.T, c *redis.Client, words string, args ...string) (out string) {
	t.Helper()
	dumped := ""
	waittest.Until(t, words+" in the archive", func() bool {
		if file := infoField(t, c, "persistence", "archive_file"); file != dumped {
			dumped = file
			out, _ = run(t, append([]string{"log", "dump", "--at", "5m"}, args...)...)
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
	p := serve(t, home, settings...)
	c := p.client()
	archived := func(name string) string { return awaitArchived(t, c, " "+name, location, "--match", name, key) }
	waittest.Until(t, "a backup", func() bool { return infoField(t, c, "persistence", "backup_last_file") != "" })
	mustDo(t, c, "XGROUP", "CREATE", "orders", "billing", "0", "MKSTREAM")
	mustDo(t, c, "XADD", "orders", "1-1", "item", strings.Repeat("x", 5000))
	mustDo(t, c, "XREADGROUP", "GROUP", "billing", "ann", "STREAMS", "orders", ">")
	mustDo(t, c, "SET", "before", "1")
	archived("before") // ensures a recovery point between the two writes
	mustDo(t, c, "DEL", "orders")
	mustDo(t, c, "SET", "after", "1")
	archived("after")

	lines := strings.Split(strings.TrimSpace(archived("orders")), "\n")
	entry, last, _ := strings.Cut(lines[len(lines)-1], " ")
	if len(lines) != 4 || !strings.HasSuffix(last, "db 0 DEL orders") || !strings.HasSuffix(lines[1], "xxx...(5000 bytes)") {
		t.Fatal(lines)
	}
	dir := filepath.Join(t.TempDir(), "new")
	prints(t, "--backup-key-file", "restore", location, "--before", entry, "--dir", dir)
	prints(t, "the first excluded command is DEL orders", "restore", location, "--before", entry, "--dir", dir, key)
	restored := serve(t, dir).client()
	if got := fmt.Sprint(mustDo(t, restored, "XPENDING", "orders", "billing"), mustDo(t, restored, "EXISTS", "after")); got != "[1 1-1 1-1 [[ann 1]]] 0" {
		t.Errorf("the restored node has %s", got)
	}
	prints(t, "1 of 1 keys", "import", "--from", location, "--before", entry, "--match", "orders", "--addr", p.Addr, key)
	mustDo(t, c, "SET", "imported", "1")
	archived("imported")

	// Only this part uses a lease, because on a busy machine the lease can expire at any time, and writes are then rejected.
	leased := append(slices.Clone(settings), "--backup-log-within", "3s")
	p.stop()
	p = serve(t, home, leased...)
	c = p.client()
	waittest.Until(t, "the primary has the lease", func() bool {
		err := c.Set(t.Context(), "leased", 1, 0).Err()
		if err != nil && err.Error() != standby.ErrBehind.Error() {
			t.Fatal(err)
		}
		return err == nil
	})
	archived("leased")
	standby := serve(t, t.TempDir(), follow...)
	readOnly(t, standby.client(), "READONLY this is a standby")
	prints(t, "is still writing to the archive", "cluster", "promote", "--addr", standby.Addr)
	p.kill()
	prints(t, "is now the primary, with all writes acknowledged before", "cluster", "promote", "--addr", standby.Addr, "--force")
	c = standby.client()
	mustDo(t, c, "XADD", "orders", "2-1", "item", "8")
	p = serve(t, home, leased...)
	readOnly(t, p.client(), "READONLY replaced by cluster")
	p.stop()
	p = serve(t, t.TempDir(), follow...)
	prints(t, "all writes are archived", "cluster", "demote", "--addr", standby.Addr)
	prints(t, "with all writes of the previous primary", "cluster", "promote", "--addr", p.Addr)
	if n := mustDo(t, p.client(), "XLEN", "orders"); n != int64(2) {
		t.Errorf("at home orders has %v entries", n)
	}
	readOnly(t, c, "READONLY this is a standby")
	prints(t, "The archive is intact.", "check", location, key)
}

// Settings that are changed together with backup-to apply to the backup that the change starts.
func TestFirstBackupHasItsKeyAndItsLog(t *testing.T) {
	t.Parallel()
	location, c := t.TempDir(), serve(t, t.TempDir()).client()
	mustDo(t, c, "CONFIG", "SET", "backup-to", location, "backup-log", "yes", "backup-key", backuptest.PublicKey)
	name := ""
	waittest.Until(t, "a backup", func() bool {
		made, _ := filepath.Glob(filepath.Join(location, "*Z.backup"))
		name = strings.Join(made, "")
		return name != ""
	})
	prints(t, "the file is encrypted", "check", name)
	prints(t, "The archive is intact.", "check", location, "--backup-key-file", backuptest.KeyFile(t))
}

func TestStoreThatOverwritesGetsNoChain(t *testing.T) {
	t.Parallel()
	b := newBucket(t)
	b.careless.Store(true)
	p := serve(t, t.TempDir(), "--backup-to", b.at("millrace"), "--backup-log", "yes")
	waittest.Until(t, "a warning", func() bool { return strings.Contains(p.log(), "does not support atomic create-if-absent") })
	prints(t, "The archive cannot start", "top", "--once", "--addr", p.Addr)
	if file := infoField(t, p.client(), "persistence", "archive_file"); file != "0" {
		t.Errorf("it has written file %s", file)
	}
}

func TestPrefixThatOpensAsAnEmptyFileIsAValidLocation(t *testing.T) {
	t.Parallel()
	b := newBucket(t)
	c := serve(t, t.TempDir(), "--backup-to", b.at("millrace"), "--backup-log", "yes").client()
	waittest.Until(t, "a backup", func() bool { return infoField(t, c, "persistence", "backup_last_file") != "" })
	b.opensPrefix.Store(true)
	prints(t, "The archive is intact.", "check", b.at("millrace"))
}

func TestStandbyOffersNoButtonsThatWrite(t *testing.T) {
	t.Parallel()
	settings := []string{"--backup-to", t.TempDir(), "--backup-log", "yes"}
	primary := serve(t, t.TempDir(), settings...)
	c := primary.client()
	waittest.Until(t, "a backup", func() bool { return infoField(t, c, "persistence", "backup_last_file") != "" })
	standby := serve(t, t.TempDir(), append(settings, "--follow")...)
	for p, want := range map[*process]bool{primary: true, standby: false} {
		if page := get(t, p.console()+"/users?user=carol"); strings.Contains(page, "Preview command") != want {
			t.Errorf("the form is offered: want %v in\n%s", want, page)
		}
	}
}

// get returns the body of a page.
func get(t *testing.T, url string) string {
	t.Helper()
	response, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(body)
}

// Each script runs longer than the usual timeout for a consistent cut.
func TestBusyPartitionReachesARecoveryPoint(t *testing.T) {
	suite.Heavy(t, suite.Trials, "keeps the CPUs busy for a minute; see TestSlowPartitionsReachARecoveryPoint of package sim")
	cluster := serveCluster(t, "--partitions", "2", "--backup-to", t.TempDir(), "--backup-log", "yes", "--backup-log-within", "30s")
	c := cluster.nodes[0].client()
	waittest.Until(t, "the lease", func() bool { return codeOf(c, "SET", "probe", "1") == "" })
	var busy sync.WaitGroup
	defer busy.Wait()
	end := time.Now().Add(50 * time.Second)
	for i := range 2 {
		scripts := cluster.nodes[i].client()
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
	mustDo(t, c, "MILLRACE", "BACKUP", "NOW")
}
