package assembly

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/servertest"
)

// A node with several partitions answers any pipeline as a node with one partition does, in the
// order of the requests. Both end with the same keys and values.
func TestPartitionsAnswerAsOneDoes(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it repeats a start or compares states, and other tests run the same goroutines")
	t.Parallel()
	first := firstSeed(t)
	for i := range uint64(4) {
		rng := rand.New(rand.NewPCG(first+i, 0))
		one := start(t, newDisk(), debugAllowed)
		disk := newDisk()
		many := start(t, disk, debugAllowed, servertest.InPartitions(2+rng.IntN(6)))
		a, b := dial(t, one), dial(t, many)
		for range 60 {
			pipe := randomPipeline(rng)
			if want, got := a.ExchangeSorted(t, pipe...), b.ExchangeSorted(t, pipe...); !reflect.DeepEqual(want, got) {
				for j := range want {
					if !reflect.DeepEqual(want[j], got[j]) {
						t.Fatalf("seed %d, command %d of\n%s\ngave %v, one partition %v", first+i, j, strings.Join(pipe, "\n"), got[j], want[j])
					}
				}
			}
		}
		for n := range 24 { // without the groups, which hold the times of deliveries, the digests must be equal
			destroy := []string{fmt.Sprint("SELECT ", n%2), fmt.Sprint("XGROUP DESTROY s", n/2, " g")}
			if want, got := a.ExchangeSorted(t, destroy...), b.ExchangeSorted(t, destroy...); !reflect.DeepEqual(want, got) {
				t.Errorf("seed %d: %s gave %v, one partition %v", first+i, destroy, got, want)
			}
		}
		digest := a.Must(t, "DEBUG DIGEST")
		if got := b.Must(t, "DEBUG DIGEST"); got != digest {
			t.Errorf("seed %d: digest %v, of one partition %v", first+i, got, digest)
		}
		if want, got := scanned(t, a), scanned(t, b); !slices.Equal(want, got) {
			t.Errorf("seed %d: SCAN gave %v, one partition %v", first+i, got, want)
		}
		must.OK(t, many.stop(t))
		many = start(t, disk, debugAllowed)
		if got := dial(t, many).Must(t, "DEBUG DIGEST"); got != digest {
			t.Errorf("seed %d: digest %v after a restart, was %v", first+i, got, digest)
		}
		one.stop(t)
		many.stop(t)
	}
}

// scanned returns the names that SCAN gives, in the order of its cursor. It keeps the cursor as many clients do, as a floating-point
// number.
func scanned(t testing.TB, c *servertest.Client) (names []string) {
	t.Helper()
	for cursor := "0"; ; {
		page := c.Must(t, "SCAN "+cursor+" COUNT 7").([]any)
		for _, name := range page[1].([]any) {
			names = append(names, name.(string))
		}
		n, _ := strconv.ParseFloat(page[0].(string), 64)
		cursor = strconv.FormatFloat(n, 'f', -1, 64)
		if cursor == "0" {
			return names
		}
	}
}

// randomPipeline returns commands on so few keys that they often meet. Hash tags put the keys of a
// command into one partition where it needs that.
func randomPipeline(rng *rand.Rand) (pipe []string) {
	key := func() string { return fmt.Sprint("k", rng.IntN(40)) }
	stream := func() string { return fmt.Sprint("s", rng.IntN(12)) }
	streams := func() (names []string) {
		for range 1 + rng.IntN(5) {
			names = append(names, stream())
		}
		return names
	}
	read := func(id string) string {
		names := streams()
		return strings.Join(names, " ") + strings.Repeat(" "+id, len(names))
	}
	for range 1 + rng.IntN(40) {
		next := fmt.Sprint(1+rng.IntN(60), "-", rng.IntN(9))
		pipe = append(pipe, [...]func() string{
			func() string { return "SET " + key() + " " + next },
			func() string { return "GET " + key() },
			func() string { return "INCR n" + key() },
			func() string { return "MGET " + key() + " " + key() + " " + stream() + " " + key() },
			func() string { return "EXISTS " + key() + " " + key() + " " + key() },
			func() string { return "DEL " + key() + " " + stream() + " " + key() },
			func() string { return "UNLINK " + key() + " " + key() },
			func() string { return "MSET {t}" + key() + " 1 {t}" + key() + " 2" },
			func() string { return "RENAME {t}" + key() + " {t}" + key() },
			func() string { return "XADD " + stream() + " " + next + " f v" },
			func() string { return "XADD " + stream() + " " + next + " f v" },
			func() string { return "XGROUP CREATE " + stream() + " g 0 MKSTREAM" },
			func() string { return "XREAD COUNT 3 STREAMS " + read(next) },
			func() string { return "XREAD BLOCK 1 STREAMS " + read("0") },
			func() string { return "XREADGROUP GROUP g c COUNT 2 STREAMS " + stream() + " >" },
			func() string { return "XREAD" + limits(rng) + " STREAMS " + read(next) },
			func() string { return "XREADGROUP GROUP g c COUNT 2 STREAMS " + read(">") },
			func() string { return "XREADGROUP GROUP g c" + limits(rng) + " STREAMS " + read(">") },
			func() string { return "XREADGROUP GROUP g c" + limits(rng) + " BLOCK 1 STREAMS " + read("0") },
			func() string { return "XREADGROUP GROUP g d" + limits(rng) + " NOACK STREAMS " + read(">") },
			func() string { return "XACK " + stream() + " g " + next },
			func() string { return "XLEN " + stream() },
			func() string { return "DBSIZE" },
			func() string { return "KEYS *1*" },
			func() string { return "SELECT " + fmt.Sprint(rng.IntN(2)) },
			func() string { return "TYPE " + stream() },
			func() string { return "EXPIREAT " + key() + " 99999999999" },
			func() string { return "PERSIST " + key() },
		}[rng.IntN(28)]())
	}
	if rng.IntN(8) == 0 {
		pipe = append(pipe, [...]string{"FLUSHDB", "SWAPDB 0 1", "FLUSHALL"}[rng.IntN(3)])
	}
	return append(pipe, "SELECT 0")
}

// limits returns random options that limit a read.
func limits(rng *rand.Rand) (options string) {
	count := 1 + rng.IntN(3)
	if rng.IntN(2) == 0 {
		options += fmt.Sprint(" COUNT ", count)
	}
	switch rng.IntN(3) {
	case 0:
		options += fmt.Sprint(" MAXCOUNT ", count+rng.IntN(4))
	case 1:
		options += fmt.Sprint(" MAXSIZE ", 1+rng.IntN(200))
	}
	return options
}
