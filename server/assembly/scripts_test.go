package assembly

import (
	"crypto/sha1"
	"encoding/hex"
	"reflect"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/server/servertest"
)

// A script reaches the keys of one partition. The cache of scripts is in all of them.
func TestScriptsOfSeveralPartitions(t *testing.T) {
	p := start(t, newDisk(), servertest.InPartitions(4))
	c := dial(t, p)
	elsewhere := func(hash string) resptest.Error {
		return resptest.Error("ERR Script attempted to access a non local key in a cluster node script: " + hash + ", on @user_script:1.")
	}
	const one = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db" // return 1
	load := []string{"SCRIPT", "LOAD", "return 1"}
	if got := exchange(t, c, load...); got != one {
		t.Fatalf("%q: %v", load, got)
	}
	for _, row := range []struct {
		command string
		want    any
	}{
		{"EVALSHA " + one + " 0", int64(1)}, {"EVALSHA " + one + " 1 k0", int64(1)}, {"EVALSHA " + one + " 1 k1", int64(1)},
		{"EVALSHA " + one + " 1 k2", int64(1)}, {"EVALSHA " + one + " 1 k3", int64(1)}, {"SCRIPT EXISTS " + one + " x", []any{int64(1), int64(0)}},
		{"SET k0 zero", "OK"}, {"SET k1 one", "OK"},
		{"EVAL return(redis.call('get',KEYS[1])) 1 k0", "zero"}, {"EVAL return(redis.call('get',KEYS[1])) 1 k1", "one"},
		{"EVAL return(redis.call('get','k1')) 1 k0", elsewhere(hashOfScript("return(redis.call('get','k1'))"))},
		{"EVAL return(redis.call('flushall')) 0", elsewhere(hashOfScript("return(redis.call('flushall'))"))},
		{"EVAL return(1) 2 k0 k1", resptest.Error("CROSSSLOT Keys in request don't hash to the same slot")},
		{"EVAL return(2) 1 k1", int64(2)}, {"SCRIPT EXISTS " + hashOfScript("return(2)"), []any{int64(0)}}, // one partition has it
		{"SCRIPT FLUSH", "OK"}, {"SCRIPT EXISTS " + one, []any{int64(0)}},
		{"EVALSHA " + one + " 1 k2", resptest.Error("NOSCRIPT No matching script. Please use EVAL.")},
		{"DBSIZE", int64(2)},
	} {
		if got := c.Do(t, row.command); !reflect.DeepEqual(got, row.want) {
			t.Errorf("%s: %v, want %v", row.command, got, row.want)
		}
	}
}

func hashOfScript(text string) string {
	sum := sha1.Sum([]byte(text))
	return hex.EncodeToString(sum[:])
}

// A start runs the scripts again that stand behind the newest snapshot. So their time makes the next one due.
func TestLongScriptsMakeASnapshotDue(t *testing.T) {
	disk := newDisk()
	p := start(t, disk)
	dial(t, p).Must(t, "EVAL redis.call('incr',KEYS[1]) 1 n")
	pt := p.partitions.All()[0]
	if pt.Scripted() == 0 || p.partitions.Snapshotter.Due(pt) {
		t.Fatalf("after %d ns of scripts a snapshot is due: %v", pt.Scripted(), p.partitions.Snapshotter.Due(pt))
	}
	must.OK(t, p.stop(t))
	p = start(t, disk)
	pt = p.partitions.All()[0]
	if pt.Scripted() == 0 {
		t.Error("the scripts that the start ran do not count")
	}
	pt.NoteScripts(5 * time.Second)
	if !p.partitions.Snapshotter.Due(pt) {
		t.Error("no snapshot is due")
	}
	must.OK(t, p.Snapshot())
	if p.partitions.Snapshotter.Due(pt) {
		t.Error("a snapshot is due right after one")
	}
}
