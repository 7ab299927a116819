package assembly

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

const firstPacks = servertest.DataDir + "/packs/000001.packs"

func (p *process) packs() stats.Packs { return p.collector.Stats(stats.OfPacks).Packs }

// wantEntries checks that a reply has the entries from-1 to to-1.
func wantEntries(t *testing.T, reply any, from, to int) {
	t.Helper()
	list, _ := reply.([]any)
	if len(list) != to-from+1 {
		t.Fatalf("%d entries, want %d to %d: %.200v", len(list), from, to, fmt.Sprint(reply))
	}
	for i, e := range list {
		if want := fmt.Sprintf("[%d-1 [f %s]]", from+i, servertest.ValueOf(from+i)); fmt.Sprint(e) != want {
			t.Fatalf("%.40s, want %.40s", fmt.Sprint(e), want)
		}
	}
}

// packed returns the disk of a node that has stopped after servertest.Pack.
func packed(t *testing.T) *vfs.Mem {
	mem := newDisk()
	p := start(t, mem, servertest.ByHand)
	servertest.Pack(t, dial(t, p))
	must.OK(t, p.stop(t))
	return mem
}

func TestOldEntriesGoToDiskAndComeBack(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; TestLeadersPackAndAllNodesStayWithinTheirMemory runs the same goroutines")
	t.Parallel()
	mem := newDisk()
	p := start(t, mem, servertest.StreamMemory("1mb"), func(c *config.Config) { c.Partitions = 2 })
	c := dial(t, p)
	servertest.AddEntries(t, c, "s", 1, 4000)
	servertest.AddEntries(t, c, "b", 1, 1500)
	waittest.Until(t, "the entries have left the memory", func() bool { return p.partitions.Dataset() < 1400<<10 && p.packs().Unwritten == 0 })
	wantEntries(t, c.Must(t, "XRANGE s - +"), 1, 4000)
	digest := c.Must(t, "DEBUG DIGEST")
	c.Must(t, "DEBUG RELOAD")
	must.OK(t, p.stop(t))

	p = start(t, mem, servertest.StreamMemory("all"))
	waittest.Until(t, "the packs are gone", func() bool { return p.packs().Files == 0 })
	if got := dial(t, p).Must(t, "DEBUG DIGEST"); got != digest || p.packs().Count != 0 {
		t.Errorf("digest %v, want %v; %+v", got, digest, p.packs())
	}
}

func TestConsumersFromTheBeginningHoldNobodyUp(t *testing.T) {
	t.Parallel()
	var hangs atomic.Pointer[chan struct{}]
	var hung atomic.Int64
	p := start(t, vfs.WithFaults(packed(t), func(op vfs.Op) error {
		if until := hangs.Load(); until != nil && op.Kind == vfs.OpRead && op.Path == firstPacks {
			hung.Add(1)
			<-*until
		}
		return nil
	}), servertest.ByHand)
	other, reader, consumer, script := dial(t, p), dial(t, p), dial(t, p), dial(t, p)
	other.Must(t, "DEBUG PACK") // the node has looked at its streams then
	until := make(chan struct{})
	release := sync.OnceFunc(func() { close(until) })
	defer release()
	hangs.Store(&until)
	_ = reader.SendLines("XRANGE s 1900 1900")
	waittest.Until(t, "the read hangs", func() bool { return hung.Load() >= 1 })
	_ = consumer.SendLines("XADD t 1-1 f v", "XREADGROUP GROUP g c COUNT 300 STREAMS s >", "XPENDING s g")
	waittest.Until(t, "the first two packs of the group hang", func() bool { return hung.Load() >= 3 })
	other.Must(t, "XADD s * f v")
	if pending := other.Must(t, "XPENDING s g").([]any)[0]; pending != int64(0) {
		t.Errorf("%v are pending", pending)
	}
	// Nothing can be foreseen of a script. It holds up its partition, but no event loop.
	_ = script.SendWords("EVAL", "redis.call('set', 'k', 1) return #redis.call('xrange', 's', '1501', '1502')", "0")
	waittest.Until(t, "the script has begun", func() bool {
		for range 20 {
			dial(t, p).Must(t, "PING")
		}
		return hung.Load() >= 4
	})
	release()
	answer := func(c *servertest.Client) any {
		v, err := c.Next()
		must.OK(t, err)
		return v
	}
	wantEntries(t, answer(reader), 1900, 1900)
	if got := answer(script); got != int64(2) || answer(consumer) != "1-1" {
		t.Errorf("the script returns %v", got)
	}
	wantEntries(t, answer(consumer).([]any)[0].([]any)[1], 1, 300)
	if pending := answer(consumer).([]any)[0]; pending != int64(300) {
		t.Errorf("behind the delivery %v are pending", pending)
	}
	if waits := p.packs().Waits; waits != 1 {
		t.Errorf("the partition has waited %d times, want once, for the script", waits)
	}
}

func TestNothingOvertakesATransactionThatWaitsForItsPacks(t *testing.T) {
	t.Parallel()
	c := dial(t, start(t, packed(t), servertest.ByHand))
	c.Must(t, "DEBUG PACK")
	_ = c.SendLines("MULTI", "XDEL s 5-1", "SET k first", "EXEC", "SET k second")
	for range 5 {
		if _, err := c.Next(); err != nil {
			t.Fatal(err)
		}
	}
	if got := c.Must(t, "GET k"); got != "second" || c.Must(t, "XLEN s") != int64(1999) {
		t.Errorf("k is %v", got)
	}
}

// inFirstBlock is an offset in a pack file that is within the entries of its first block.
const inFirstBlock = 5000

func TestDamagedPackIsAnErrorWithItsPlace(t *testing.T) {
	t.Parallel()
	mem := packed(t)
	damage(t, mem, firstPacks, inFirstBlock)
	p := start(t, mem, servertest.ByHand)
	c := dial(t, p)
	c.Must(t, "DEBUG PACK")
	for _, line := range []string{"XRANGE s - + COUNT 1", "XREADGROUP GROUP g c COUNT 1 STREAMS s >", "DEBUG DIGEST"} {
		err, _ := c.Do(t, line).(resptest.Error)
		wantMentions(t, line, err, "ERR", firstPacks, "offset")
	}
	wantEntries(t, c.Must(t, "XRANGE s 1000 1010"), 1000, 1010)
	if c.Must(t, "XDEL s 2-1") != int64(1) || c.Must(t, "XPENDING s g").([]any)[0] != int64(0) || p.packs().Damaged != 1 {
		t.Errorf("%+v", p.packs())
	}
	wantLost(t, c, readsFirstEntry)
	must.OK(t, p.stop(t))

	made, err := recoverOn(t, mem, "/new", servertest.DataDir)
	if err != nil || len(made.Lost) != 1 || made.Lost[0].Entries > 20 || !strings.Contains(made.String(), `entries from 1-1 to`) {
		t.Fatal(made, err)
	}
	c = dial(t, start(t, mem, servertest.ByHand, func(c *config.Config) { c.Dir = "/new" }))
	wantEntries(t, c.Must(t, "XRANGE s - +"), int(made.Lost[0].Last.Ms)+1, 2000)
}

const readsFirstEntry = "EVAL redis.call('set','k','partial');return(redis.call('xrange','s','1','1')) 0"

func wantLost(t *testing.T, c *servertest.Client, line string) {
	t.Helper()
	if reply := fmt.Sprint(c.Do(t, line)); !strings.Contains(reply, "ERR cannot read cold entries") {
		t.Errorf("%s: %.100s", line, reply)
	}
}

func TestScriptThatFindsDamageCostsOneRestart(t *testing.T) {
	t.Parallel()
	mem := packed(t)
	damage(t, mem, firstPacks, inFirstBlock)
	p := start(t, mem, servertest.ByHand)
	must.OK(t, dial(t, p).SendLines("SET before 1", "MULTI", "SET inside 1", readsFirstEntry, "EXEC", readsFirstEntry))
	if err := p.wait(t); !errors.Is(err, replication.ErrStartAgain) {
		t.Fatal(err)
	}
	for _, dir := range []string{servertest.DataDir, servertest.DataDir, newDir} {
		if dir == newDir {
			recovered(t, mem, servertest.DataDir)
		}
		p = start(t, mem, servertest.ByHand, func(c *config.Config) { c.Dir = dir })
		c := dial(t, p)
		if got := fmt.Sprint(c.Must(t, "MGET before inside k")); got != "[1 <nil> v]" {
			t.Errorf("%s has %s", dir, got)
		}
		if dir == servertest.DataDir {
			wantLost(t, c, "EVAL return(redis.call('xrange','s','1','1')) 0")
		}
		wantEntries(t, c.Must(t, "EVAL return(redis.call('xrange','s','50','60')) 0"), 50, 60)
		must.OK(t, p.stop(t))
	}
}

// haltedOnDamage returns the disk of a node that a script has just halted.
func haltedOnDamage(t *testing.T) *vfs.Mem {
	mem := packed(t)
	damage(t, mem, firstPacks, inFirstBlock)
	p := start(t, mem, servertest.ByHand)
	must.OK(t, dial(t, p).SendLines(readsFirstEntry))
	if err := p.wait(t); !errors.Is(err, replication.ErrStartAgain) {
		t.Fatal(err)
	}
	return mem
}

// crashOnPackRead returns a file system on mem that saves a crash image at the first read of a pack file after arm.
func crashOnPackRead(mem *vfs.Mem) (fs vfs.FS, arm func(), image *atomic.Pointer[vfs.Mem]) {
	var armed atomic.Bool
	image = new(atomic.Pointer[vfs.Mem])
	return vfs.WithFaults(mem, func(op vfs.Op) error {
		if op.Kind == vfs.OpRead && op.Path == firstPacks && armed.Swap(false) {
			image.Store(mem.KillProcess())
		}
		return nil
	}), func() { armed.Store(true) }, image
}

func TestCrashBeforeAHaltSkipsOnlyAnUnacknowledgedScript(t *testing.T) {
	t.Parallel()
	mem := packed(t)
	fs, arm, image := crashOnPackRead(mem)
	c := dial(t, start(t, fs, servertest.ByHand))
	c.Must(t, "DEBUG PACK") // waits for the reads of the startup
	arm()
	c.Must(t, readsFirstEntry)
	before, after := image.Load(), mem.KillProcess()
	for _, crashed := range []*vfs.Mem{before, after} {
		damage(t, crashed, firstPacks, inFirstBlock)
		err := launch(t, crashed, servertest.Config(servertest.ByHand)).wait(t)
		if err == nil || errors.Is(err, replication.ErrStartAgain) != (crashed == before) {
			t.Fatalf("acknowledged: %t: %v", crashed == after, err)
		}
	}
	if got := dial(t, start(t, before, servertest.ByHand)).Must(t, "GET k"); got != "v" {
		t.Errorf("k is %v", got)
	}
}

func TestSkipSurvivesPowerLossWithoutFsync(t *testing.T) {
	t.Parallel()
	mem := haltedOnDamage(t)
	var saving atomic.Bool
	var image *vfs.Mem
	start(t, vfs.WithFaults(mem, func(op vfs.Op) (err error) {
		if op.Kind == vfs.OpRename && strings.Contains(op.Path, "skipped-") {
			saving.Store(true)
		}
		if op.Kind == vfs.OpSyncDir && op.Path == servertest.DataDir && saving.Swap(false) {
			err = mem.SyncDir(servertest.DataDir)
			image = mem.CrashKeepNothing()
		}
		return err
	}), servertest.ByHand, func(c *config.Config) { c.Fsync = config.FsyncNo })
	if got := dial(t, start(t, image, servertest.ByHand)).Must(t, "GET k"); got != "v" {
		t.Errorf("k is %v", got)
	}
}

func wantRecoveredKey(t *testing.T, mem vfs.FS, lostRanges int) (report string) {
	t.Helper()
	made := recovered(t, mem, servertest.DataDir)
	c := dial(t, start(t, mem, servertest.ByHand, func(c *config.Config) { c.Dir = newDir }))
	if got := c.Must(t, "GET k"); got != "v" || len(made.Lost) != lostRanges {
		t.Errorf("k is %v after %v", got, made)
	}
	c.Must(t, "DEBUG DIGEST") // reads all entries
	return made.String()
}

func TestRecoveryFromTheOlderSnapshotSkips(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; see TestScriptThatFindsDamageCostsOneRestart")
	t.Parallel()
	mem := haltedOnDamage(t)
	p := start(t, mem, servertest.ByHand)
	must.OK(t, p.Snapshot())
	must.OK(t, p.stop(t))
	newest := snapshotFiles(t, mem)[0]
	var verified atomic.Bool
	wantRecoveredKey(t, vfs.WithFaults(mem, func(op vfs.Op) error {
		if op.Kind == vfs.OpOpen && op.Path == newest && verified.Swap(true) {
			return syscall.EIO
		}
		return nil
	}), 1)
}

func TestScriptThatFailedOnALossFailsInRecovery(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; see TestScriptThatFindsDamageCostsOneRestart")
	t.Parallel()
	mem := packed(t)
	damage(t, mem, firstPacks, inFirstBlock)
	p := start(t, vfs.WithFaults(mem, func(op vfs.Op) error {
		if op.Kind == vfs.OpCreate && strings.Contains(op.Path, "snapshots") { // a snapshot would end the need for a replay
			return syscall.ENOSPC
		}
		return nil
	}), servertest.ByHand)
	c := dial(t, p)
	c.Must(t, "EVAL redis.call('set','n',#redis.call('xrange','s','300','1500')) 0")
	wantLost(t, c, "XRANGE s 1 1")
	wantLost(t, c, "EVAL redis.call('xrange','s','1','1');redis.call('del','k') 0")
	must.OK(t, p.stop(t))
	const warning = "possibly different"
	if report := wantRecoveredKey(t, mem.KillProcess(), 1); strings.Contains(report, warning) {
		t.Errorf("an exact replay has a warning: %s", report)
	}

	damage(t, mem, firstPacks, 700_000) // halts the replay of the first script
	if report := wantRecoveredKey(t, mem, 2); !strings.Contains(report, warning) {
		t.Errorf("no warning that the script was replayed without its input: %s", report)
	}
}

func TestDamagedPackOfAFilteredGroupDoesNotStopTheNode(t *testing.T) {
	t.Parallel()
	for name, offset := range map[string]int64{"first pack": inFirstBlock, "later pack": 700_000} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			mem := packed(t)
			damage(t, mem, firstPacks, offset)
			p := start(t, mem, servertest.ByHand)
			c := dial(t, p)
			c.Must(t, "DEBUG PACK")
			c.Must(t, "XQ.SET s GROUP g FILTER f wanted")
			waittest.Until(t, "maintenance has reached the damaged pack", func() bool { return p.packs().Damaged == 1 })

			for _, line := range []string{"XADD t 7-7 f other", "XGROUP CREATE t g 0", "XQ.SET t GROUP g FILTER f wanted"} {
				c.Must(t, line)
			}
			waittest.Until(t, "maintenance has skipped the entry of another stream", func() bool {
				return strings.Contains(fmt.Sprint(c.Must(t, "XINFO GROUPS t")), "last-delivered-id 7-7")
			})
			c.Must(t, "XADD s * f wanted")
			for _, line := range []string{"XREADGROUP GROUP g c COUNT 1 BLOCK 0 STREAMS s >", "XREADGROUP GROUP g c STREAMS s >"} {
				err, _ := c.Do(t, line).(resptest.Error)
				wantMentions(t, line, err, "ERR", firstPacks, "offset")
			}
			c.Must(t, "SET k after")
			must.OK(t, p.stop(t))
			if got := dial(t, start(t, mem, servertest.ByHand)).Must(t, "GET k"); got != "after" {
				t.Errorf("k is %v after a restart", got)
			}
		})
	}
}

func TestRecoveryWritesThePacksThatTheLogMakes(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further cluster with packs; see TestLeadersPackAndAllNodesStayWithinTheirMemory")
	t.Parallel()
	mem := newDisk()
	p := start(t, mem, servertest.ByHand)
	c := dial(t, p)
	for _, from := range []int{1, 35_001} { // more than a recovery keeps in memory, and a rest
		servertest.AddEntries(t, c, "s", from, min(from+34_999, 36_000))
		c.Must(t, "DEBUG PACK")
	}
	c.Must(t, "XTRIM s MINID 7")
	digest := c.Must(t, "DEBUG DIGEST")
	must.OK(t, p.stop(t))
	recovered(t, mem, servertest.DataDir)
	if got := dial(t, start(t, mem, servertest.ByHand, func(c *config.Config) { c.Dir = newDir })).Must(t, "DEBUG DIGEST"); got != digest {
		t.Errorf("digest %v, want %v", got, digest)
	}
}

func TestNodeStartsWithoutAPackFile(t *testing.T) {
	t.Parallel()
	mem := packed(t)
	must.OK(t, mem.Rename(firstPacks, "/away"))
	p := start(t, mem, servertest.ByHand)
	c := dial(t, p)
	wantLost(t, c, "XRANGE s - + COUNT 1")
	wantLost(t, c, readsFirstEntry)
	c.Must(t, "XQ.SET s MAXLEN 1998")
	servertest.AddEntries(t, c, "s", 2001, 2001)
	c.Must(t, "XQ.SET s")
	servertest.AddEntries(t, c, "s", 2002, 2100)
	c.Must(t, "DEBUG PACK")
	c.Must(t, "DEBUG RELOAD")
	must.OK(t, p.stop(t))

	must.OK(t, mem.Rename("/away", firstPacks))
	wantEntries(t, dial(t, start(t, mem, servertest.ByHand)).Must(t, "XRANGE s - +"), 1, 2100)
}

func TestGroupStatusAnswersWithoutAPackFile(t *testing.T) {
	t.Parallel()
	mem := packed(t)
	p := start(t, mem, servertest.ByHand)
	c := dial(t, p)
	for _, line := range []string{"XGROUP CREATE s inside 1000-1", "XQ.SET s GROUP inside ACKWAIT 1000", "DEBUG RELOAD"} {
		c.Must(t, line)
	}
	must.OK(t, p.stop(t))
	must.OK(t, mem.Remove(firstPacks))
	c = dial(t, start(t, mem, servertest.ByHand))
	for _, reply := range []any{pairs(c.Must(t, "XQ.INFO s"))["groups"], c.Must(t, "XINFO GROUPS s")} {
		unread, inside := pairs(reply.([]any)[0]), pairs(reply.([]any)[1])
		if lag := inside["lag"].(int64); unread["lag"] != int64(2000) || lag < 1000 || lag > 1300 || inside["lag-ms"] == int64(0) {
			t.Errorf("%v", reply)
		}
	}
	wantLost(t, c, "EVAL redis.call('set','k',#redis.call('xq.info','s')) 0") // an estimate would differ between replicas
}

func TestFullDiskKeepsOldEntriesInMemory(t *testing.T) {
	t.Parallel()
	var full atomic.Bool
	mem := newDisk()
	p := start(t, vfs.WithFaults(mem, func(op vfs.Op) error {
		if full.Load() && op.Kind == vfs.OpWrite && strings.Contains(op.Path, "/packs/") {
			return syscall.ENOSPC
		}
		return nil
	}), servertest.ByHand)
	c := dial(t, p)
	servertest.AddEntries(t, c, "s", 1, 1000)
	full.Store(true)
	err, _ := c.Do(t, "DEBUG PACK").(resptest.Error)
	wantMentions(t, "DEBUG PACK", err, "no space")
	wantMentions(t, "a snapshot", p.Snapshot(), "no space")
	wantEntries(t, c.Must(t, "XRANGE s - +"), 1, 1000)
	wantEntries(t, dial(t, start(t, mem.CrashKeepNothing(), servertest.ByHand)).Must(t, "XRANGE s - +"), 1, 1000)
	full.Store(false)
	if err := p.Snapshot(); err != nil || p.packs().Unwritten != 0 {
		t.Errorf("%v, %+v", err, p.packs())
	}
}

func TestDeletedEntriesFreeTheDisk(t *testing.T) {
	suite.Heavy(t, suite.Gate, "waits for 10 s or more")
	t.Parallel()
	p := start(t, packed(t), servertest.StreamMemory("1mb"))
	c := dial(t, p)
	whole := p.packs().Files
	for i := 1; i <= 2000; i += 20 {
		line := "XDEL s"
		for j := i + 1; j < i+20; j++ {
			line += fmt.Sprintf(" %d-1", j)
		}
		c.Must(t, line)
	}
	waittest.Until(t, "the files have shrunk", func() bool { return p.packs().Files < whole/4 })
	for i := 1; i <= 2000; i += 20 {
		wantEntries(t, c.Must(t, fmt.Sprintf("XRANGE s %d %d", i, i+19)), i, i)
	}
}

func TestBackupHasTheOldEntries(t *testing.T) {
	t.Parallel()
	p := start(t, packed(t), servertest.ByHand)
	c := dial(t, p)
	c.Must(t, "COPY s b")
	c.Must(t, "XDEL b 7-1")
	digest, file := c.Must(t, "DEBUG DIGEST"), backupOf(t, p)
	if !bytes.HasPrefix(file, []byte("MILLRACE BACKUP 2 ")) {
		t.Errorf("%.30q", file)
	}
	if content, err := offline.ExamineBackup(bytes.NewReader(file)); err != nil || content.Entries != 3999 {
		t.Errorf("%+v, %v", content, err)
	}
	var keys []offline.SavedKey
	_, err := offline.ReadSaved(bytes.NewReader(file), "s", func(int, *keyspace.Key) (bool, error) { return false, nil }, func(s offline.Saved) error {
		keys = s.Keys
		return nil
	})
	if err != nil || string(keys[0].Value) != c.Must(t, "DUMP s") {
		t.Errorf("the backup has another stream: %v", err)
	}
	for _, partitions := range []int{1, 3} {
		dir := filepath.Join(t.TempDir(), "new")
		if _, err := offline.Restore(bytes.NewReader(file), dir, offline.RestoreOptions{Partitions: partitions}); err != nil {
			t.Fatal(err)
		}
		restored := start(t, vfs.OS(), servertest.ByHand, func(c *config.Config) { c.Dir = dir })
		c := dial(t, restored)
		for range 3 { // each snapshot sweeps
			c.Must(t, "DEBUG RELOAD")
		}
		if got := c.Must(t, "DEBUG DIGEST"); got != digest || restored.stop(t) != nil {
			t.Errorf("%d partitions: digest %v, want %v", partitions, got, digest)
		}
		if found, err := offline.Examine(dir); err != nil || found.Packs.Files != 1 || len(found.Packs.Unnamed) > 0 {
			t.Errorf("%+v, %v", found.Packs, err)
		}
		path := filepath.Join(dir, "packs", "000001.packs")
		must.OK(t, os.Truncate(path, 300_000))
		_, err := offline.Examine(dir)
		wantMentions(t, "check", err, path, "is not in any file")
	}
}

var updateGolden = flag.Bool("update-packs", false, "write the golden backup with packs")

// Each file has a pack with both of its halves, and a snapshot that names it.
func TestGoldenBackupWithPacksOpens(t *testing.T) {
	t.Parallel()
	const path = "testdata/backup-shared-pack.golden"
	if *updateGolden {
		p := start(t, newDisk(), servertest.ByHand)
		c := dial(t, p)
		servertest.AddEntries(t, c, "s", 1, 9)
		c.Must(t, "XDEL s 1-1")
		servertest.AddEntries(t, c, "other", 1, 1)
		c.Must(t, "DEBUG PACK ALL")
		c.Must(t, "XDEL s 2-1")
		must.OK(t, os.WriteFile(path, backupOf(t, p), 0o644))
	}
	restoreGolden(t, "testdata/backup-2.golden")
	wantEntries(t, restoreGolden(t, path).Must(t, "XRANGE other - +"), 1, 1)
}

func restoreGolden(t *testing.T, path string) *servertest.Client {
	file, err := os.ReadFile(path)
	dir := filepath.Join(t.TempDir(), "new")
	if err == nil {
		_, err = offline.Restore(bytes.NewReader(file), dir, offline.RestoreOptions{})
	}
	must.OK(t, err)
	c := dial(t, start(t, vfs.OS(), servertest.ByHand, func(c *config.Config) { c.Dir = dir }))
	if deleted := c.Must(t, "XDEL s 1-1 2-1 3-1"); deleted != int64(1) {
		t.Errorf("%v deleted", deleted)
	}
	wantEntries(t, c.Must(t, "XRANGE s - +"), 4, 9)
	return c
}
