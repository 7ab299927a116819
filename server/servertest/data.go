package servertest

import (
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/storage/vfs"
)

// AddEntries adds the entries from-1 to to-1, of 1 KB that can't be compressed much.
func AddEntries(t *testing.T, c *Client, key string, from, to int) {
	t.Helper()
	for ; from <= to; from += 200 {
		var batch []string
		for i := from; i <= min(from+199, to); i++ {
			batch = append(batch, fmt.Sprintf("XADD %s %d-1 f %s", key, i, ValueOf(i)))
		}
		must.OK(t, c.SendLines(batch...))
		for range batch {
			if v, err := c.Next(); err != nil || !strings.HasSuffix(fmt.Sprint(v), "-1") {
				t.Fatal(v, err)
			}
		}
	}
}

// ValueOf returns the value that AddEntries gives to an entry.
func ValueOf(i int) string {
	b := make([]byte, 500)
	_, _ = rand.NewChaCha8([32]byte{byte(i), byte(i >> 8)}).Read(b)
	return hex.EncodeToString(b)
}

// RunningJobs gives a queue with a history four running jobs, in different shards of a topic. The
// result replaces KEY, #0 to #3 with their IDs, and @ with 1 KiB of text.
func RunningJobs(t *testing.T, c *Client, key string) func(string) string {
	c.Must(t, "XQ.SET "+key+" GROUP g ACKWAIT 9000000 HISTORY 9000000")
	words := []string{"KEY", key, "@", strings.Repeat("x", 1024)}
	for i := range 4 {
		words = append(words, fmt.Sprint("#", i), c.Must(t, fmt.Sprint("XADD ", key, " * k ", i)).(string))
		c.Must(t, "XREADGROUP GROUP g c BLOCK 0 STREAMS "+key+" >")
	}
	return strings.NewReplacer(words...).Replace
}

// Pack leaves the entries 1-1 to 2000-1 of s in packs, which both snapshots name.
func Pack(t *testing.T, c *Client) {
	AddEntries(t, c, "s", 1, 2000)
	for _, line := range []string{"XGROUP CREATE s g 0", "DEBUG PACK", "DEBUG RELOAD", "SET k v", "DEBUG RELOAD"} {
		c.Must(t, line)
	}
}

// MarkFrom020 marks a data directory as one that came from version 0.2.0.
func MarkFrom020(t *testing.T, disk vfs.FS) {
	marker, err := disk.OpenFile(filepath.Join(DataDir, "rules-0.2.0"), os.O_RDWR|os.O_CREATE, 0o600)
	must.OK(t, err)
	must.OK(t, marker.Close())
}
