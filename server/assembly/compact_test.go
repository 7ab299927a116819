package assembly

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/packs"
	"github.com/millrace-io/millrace/storage/vfs"
)

// deletions remove the entry 2-1 from the stream $, which has the entries 1-1 to 4-1 and a group.
var deletions = []string{
	"XDEL $ 2-1", "XDELEX $ IDS 1 2-1", "XREADGROUP GROUP g c STREAMS $ >; XACKDEL $ g IDS 1 2-1", "XTRIM $ MINID 3", "XADD $ MAXLEN 3 5-1 f v",
	"DEL $", "PEXPIRE $ 1", "SET $ v",
	"COPY $a $b; DEL $", // the copy has the size of the deleted stream
	"EVAL return(redis.call('XRANGE',KEYS[1],'-','+')) 1 $; DEL $",
}

// deleteSecrets runs each deletion on a cold stream, on one that becomes cold later, and on one in
// memory. The first two have packs of their own. It returns the deleted payloads.
func deleteSecrets(t *testing.T, c *servertest.Client, deletions []string) (secrets []string) {
	for _, order := range []string{"DEBUG PACK ALL; %s", "%s; DEBUG PACK ALL", "%s"} {
		for _, deletion := range deletions {
			key, secret := fmt.Sprintf("{%d}", len(secrets)), servertest.ValueOf(5000 + len(secrets))[:24]
			secrets = append(secrets, secret)
			fill := "XADD $ 1-1 f v; XADD $ 2-1 f " + secret + "; XADD $ 3-1 f v; XADD $ 4-1 f v; XGROUP CREATE $ g 0; "
			neighbor := strings.NewReplacer("$", "$a", secret, strings.Repeat("k", len(secret))).Replace(fill)
			for line := range strings.SplitSeq(fill+neighbor+fmt.Sprintf(order, deletion), "; ") {
				c.Must(t, strings.ReplaceAll(line, "$", key))
			}
			waittest.Until(t, "the key has no TTL", func() bool { return strings.HasPrefix(fmt.Sprint(c.Must(t, "PTTL "+key)), "-") })
		}
	}
	return secrets
}

// inPacks returns the secrets that a data directory has in its decoded packs, live or not.
func inPacks(t *testing.T, fs vfs.FS, dir string, secrets []string) []string {
	store, err := packs.OpenReadOnly(fs, dir)
	must.OK(t, err)
	defer store.Close()
	var all []byte
	for _, k := range store.Keys() {
		entries, err := store.Find(k).Entries()
		must.OK(t, err)
		all = append(all, entries...)
	}
	return secretsIn(all, secrets)
}

// inFiles returns the secrets that are in the raw files under a path.
func inFiles(t *testing.T, fs vfs.FS, path string, secrets []string) (found []string) {
	names, err := fs.ReadDir(path)
	if err != nil {
		return secretsIn(readFile(t, fs, path), secrets)
	}
	for _, name := range names {
		found = append(found, inFiles(t, fs, path+"/"+name, secrets)...)
	}
	return found
}

func secretsIn(b []byte, secrets []string) []string {
	return slices.DeleteFunc(slices.Clone(secrets), func(s string) bool { return !bytes.Contains(b, []byte(s)) })
}

func wantErased(t *testing.T, fs vfs.FS, dir string, secrets []string) {
	t.Helper()
	for _, s := range append(inPacks(t, fs, dir, secrets), slices.Concat(inFiles(t, fs, dir+"/snapshots", secrets), inFiles(t, fs, dir+"/log", secrets))...) {
		t.Errorf("%s still holds secret %d", dir, slices.Index(secrets, s))
	}
}

func TestCompactErasesDeletedEntries(t *testing.T) {
	t.Parallel()
	mem := newDisk()
	p := start(t, mem, servertest.ByHand, func(c *config.Config) { c.Partitions = 2 })
	c := dial(t, p)
	servertest.AddEntries(t, c, "s", 1, 1000) // so that the garbage is too little for automatic rewrites
	secrets := deleteSecrets(t, c, deletions)
	must.OK(t, p.Snapshot())
	if len(inPacks(t, mem, servertest.DataDir, secrets)) < len(deletions) || len(inFiles(t, mem, servertest.DataDir+"/snapshots", secrets)) == 0 {
		t.Fatal("the search does not find the secrets")
	}
	digest := c.Must(t, "DEBUG DIGEST")
	c.Must(t, "MILLRACE COMPACT")
	c.Must(t, "DEBUG PACK ALL")
	wantErased(t, mem, servertest.DataDir, secrets)
	if c.Must(t, "DEBUG DIGEST") != digest {
		t.Error("the data has changed")
	}
	must.OK(t, p.stop(t))
	if left := inFiles(t, mem, servertest.DataDir, secrets); len(left) > 0 {
		t.Errorf("these secrets remain: %v", left)
	}

	c = dial(t, start(t, mem, servertest.ByHand))
	c.Must(t, "EVAL return(redis.call('XRANGE','s','1','2')) 1 s")
	c.Must(t, "FLUSHALL")
	c.Must(t, "MILLRACE COMPACT")
	wantErased(t, mem, servertest.DataDir, []string{servertest.ValueOf(1), strings.Repeat("k", 24)})
}

func TestCompactSucceedsOnlyOnAllReplicas(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, "1gb")
	c := tr.dial(0)
	servertest.AddEntries(t, c, "s", 1, 200)
	secrets := deleteSecrets(t, c, []string{"XDEL $ 2-1", "DEL $"})
	compact := func() string {
		must.OK(t, c.SendLines("MILLRACE COMPACT"))
		return fmt.Sprint(c.Next())
	}
	tr.failing.Store(new(tr.dir(2)))
	if reply := compact(); !strings.Contains(reply, "no space left") {
		t.Errorf("with a full disk: %s", reply)
	}
	tr.stop(2)
	tr.failing.Store(nil)
	if reply := compact(); !strings.Contains(reply, "incomplete") {
		t.Errorf("with a node down: %s", reply)
	}
	tr.start(2)
	var reply string
	waittest.Until(t, "the leaders have settled", func() bool {
		reply = compact()
		return !strings.Contains(reply, "leader") && !strings.Contains(reply, "is down")
	})
	if !strings.HasPrefix(reply, "OK") {
		t.Fatal(reply)
	}
	for i := range tr.nodes {
		wantErased(t, tr.mem, tr.dir(i), secrets)
		tr.wantAlone(i, 1, 200)
	}
}

func TestCompactSucceedsWhileLeadersMove(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, "1gb")
	c := tr.dial(0)
	secrets := deleteSecrets(t, c, []string{"XDEL $ 2-1"})
	moving := tr.dial(0)
	for _, to := range []int{1, 2} {
		must.OK(t, c.SendLines("MILLRACE COMPACT"))
		moving.Must(t, "MILLRACE TRANSFER 1 "+tr.nodes[to].disk.DataDir.Node().ID)
		if reply := fmt.Sprint(c.Next()); !strings.HasPrefix(reply, "OK") {
			t.Fatal(reply)
		}
	}
	for i := range tr.nodes {
		wantErased(t, tr.mem, tr.dir(i), secrets)
	}
}

// After a restart, Raft takes no snapshot of a group until it has applied an entry.
func TestCompactErasesTheLogOfARestartedCluster(t *testing.T) {
	t.Parallel()
	disk := newDisk()
	p := start(t, disk, servertest.ByHand, clustered(nil))
	secrets := deleteSecrets(t, dial(t, p), []string{"DEL $"})
	must.OK(t, p.stop(t))
	p = start(t, disk, servertest.ByHand, clustered(nil))
	dial(t, p).Must(t, "MILLRACE COMPACT")
	wantErased(t, disk, servertest.DataDir, secrets)
}
