package golden

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

var (
	version = flag.String("version", "", "a release, for the tests that run it")
	program = flag.String("program", "", "the binary of that release")
)

// TestWrite writes the data directories of a release.
func TestWrite(t *testing.T) {
	release := releaseGiven(t)
	rewrite(true)
	defer rewrite(false)
	for _, kind := range kinds {
		t.Run(kind.name, func(t *testing.T) { write(t, release, kind) })
	}
}

// releaseGiven returns the testdata directory of the release named by -version.
func releaseGiven(t *testing.T) string {
	t.Helper()
	if *version == "" || *program == "" {
		t.Skip("needs -version and -program")
	}
	return filepath.Join("testdata", *version)
}

func write(t *testing.T, release string, k kind) {
	dir := t.TempDir()
	startAhead(t, dir, k)
	nodes := serve(t, dir, k)
	sent := readSent(t, release)
	c := redis.NewClient(&redis.Options{Addr: nodes[0].Addr, MaxRetries: -1, ReadTimeout: patience})
	defer c.Close()
	complete(t, c, sent)
	fill(t, c, k, sent)
	stepClocks(t, c)
	awaitMaintenance(t, c)
	ask(t, filepath.Join(release, k.name+".txt"), nodes[0].Addr)
	if k.clustered() { // in a cluster, a backup also adds a log entry
		backUp(t, nodes[0].Addr, filepath.Join(release, k.name+".backup"))
	}
	send(t, c, 0, sent.last)
	kill(nodes)
	pack(t, dir, filepath.Join(release, k.name+".tar.zst"))
	resume(t, release, serve(t, dir, k)[0].Addr)
}

// startAhead creates the first node's data directory with clocks that are ahead, which a binary can
// do only on a machine with a wrong time. The current code must therefore be that of the release.
func startAhead(t *testing.T, dir string, k kind) {
	t.Helper()
	m := newMachine(k, dir, time.Now())
	m.ahead = 3 * time.Hour // so the recurring jobs that the step moves back are not due when a machine starts
	first := m.launch(t, 0)
	first.AwaitReady(t)
	c := redis.NewClient(&redis.Options{Addr: first.Addr, ReadTimeout: patience})
	defer c.Close()
	send(t, c, 0, []string{"FLUSHALL"}) // logs the time in each partition
	m.stop(t, []*running{first})
}

// stepClocks corrects the clocks of startAhead, so that each partition's log has a clock step.
func stepClocks(t *testing.T, c *redis.Client) {
	t.Helper()
	steps, err := c.Do(t.Context(), "MILLRACE", "SYNCCLOCK").Slice()
	if err != nil || len(steps) < 2*partitions {
		t.Fatalf("the clock steps are %v, %v; want one for each partition", steps, err)
	}
}

// serve starts the release's binary on the data directories in dir, creating them if necessary.
func serve(t *testing.T, dir string, k kind, more ...string) []*node.Process {
	t.Helper()
	return serveProgram(t, *program, dir, k, more...)
}

func serveProgram(t *testing.T, binary, dir string, k kind, more ...string) (nodes []*node.Process) {
	t.Helper()
	for i, name := range k.nodes() {
		args := []string{"--partitions", fmt.Sprint(partitions), "--enable-debug-command", "yes"}
		if k.clustered() {
			args = append(args, "--cluster-addr", k.members[i], "--cluster-secret", secret)
		}
		if i > 0 { // the first node bootstraps the cluster
			args = append(args, "--join", k.members[0])
		}
		p, err := node.Launch(node.Command(binary, filepath.Join(dir, name), append(args, more...)...))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(p.Kill)
		nodes = append(nodes, p)
	}
	for _, p := range nodes {
		if err := p.WaitReady(patience); err != nil {
			t.Fatal(err)
		}
	}
	for _, p := range nodes {
		awaitVoters(t, p.Addr, len(nodes))
	}
	return nodes
}

func kill(nodes []*node.Process) {
	for _, p := range nodes {
		p.Kill()
	}
}

// awaitVoters waits until a node sees all nodes of its cluster as running voters.
func awaitVoters(t *testing.T, addr string, nodes int) {
	c := redis.NewClient(&redis.Options{Addr: addr, ReadTimeout: patience})
	defer c.Close()
	waittest.NoError(t, func() error {
		rows, err := c.Do(t.Context(), "MILLRACE", "NODES").Slice()
		if nodes == 1 {
			return nil // standalone node
		}
		if err == nil && (len(rows) != nodes || strings.Count(fmt.Sprint(rows), "voter:1") != nodes) {
			err = fmt.Errorf("nodes: %v", rows)
		}
		return err
	})
}

// backUp takes a backup with the release's binary.
func backUp(t *testing.T, addr, to string) {
	t.Helper()
	backup, err := exec.Command(*program, "backup", "--fast", "--addr", addr, "--to", "-").Output()
	if err == nil {
		err = os.WriteFile(to, backup, 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// fill sends the commands for both databases, with snapshots in between. The state of database 2 is therefore only in the log, which
// spans several segments.
func fill(t *testing.T, c *redis.Client, k kind, sent sent) {
	t.Helper()
	send(t, c, 0, sent.first)
	for db := 1; db <= 2; db++ {
		send(t, c, db, sent.both)
		var filler []string
		for part := range 5 {
			filler = append(filler, fmt.Sprintf("60 XADD filler:%d:%d MAXLEN 2 %%d-0 zeros %%08000d", db, part))
		}
		send(t, c, 0, filler)
		if db == 1 && k.split {
			reshard(t, c, "SPLIT 1", "SPLIT 2", "MERGE 4")
		}
		if db == 1 {
			send(t, c, 0, []string{
				"SAVE",
				"CONFIG SET stream-node-max-entries 60 stream-node-max-bytes 3000 stream-idmp-maxsize 77 stream-idmp-duration 1000",
				"SAVE",
			})
		}
	}
}

// reshard runs partition operations, and waits for each to complete.
func reshard(t *testing.T, c *redis.Client, operations ...string) {
	t.Helper()
	for _, operation := range operations {
		send(t, c, 0, []string{"MILLRACE " + operation})
		<-time.After(2 * time.Second) // the overview can be up to a second stale
		waittest.NoError(t, func() error {
			overview, err := c.Do(t.Context(), "MILLRACE", "OVERVIEW").Text()
			if err == nil && strings.Contains(strings.ToLower(overview), `"gives":{`) {
				err = fmt.Errorf("%s has not ended", operation)
			}
			return err
		})
	}
}

// awaitMaintenance waits for the log entries that the node writes on its own. These expire idempotency IDs, add scheduled entries,
// trim entries by age, and record, within ten seconds, a consumer's read that returned nothing.
func awaitMaintenance(t *testing.T, c *redis.Client) {
	t.Helper()
	const asks = "XREADGROUP GROUP crew seen STREAMS waited >"
	send(t, c, 2, []string{asks, asks})
	<-time.After(12 * time.Second)
	conn := c.Conn()
	defer conn.Close()
	run(t, conn, "SELECT 2")
	waittest.NoError(t, func() error {
		info, err := conn.XInfoStream(t.Context(), "forgets").Result()
		if err == nil && info.IIDsTracked != 0 {
			err = errors.New("an expired idempotent ID is not forgotten")
		}
		return err
	})
}
