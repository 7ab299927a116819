package assembly

import (
	"fmt"
	"math"
	"strconv"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/server/config"
)

func TestClientsLeaveDescriptorsToTheNode(t *testing.T) {
	for _, row := range []struct {
		name              string
		limit             uint64
		loops, partitions int
		clustered         bool
		want              int
	}{
		{"few", 64, 1, 1, false, 20},
		{"with peers", 1024, 1, 4, true, 936},
		{"many loops", 1024, 8, 4, true, 915},
		{"too few for anything", 16, 1, 1, false, 1},
		{"some for pack files", 2048, 1, 1, false, 2048 - 44 - 16},
		{"no limit", 1<<64 - 1, 1, 1, false, 1<<32 - 44 - 1024},
	} {
		if got := clientLimit(row.limit, row.loops, row.partitions, row.clustered); got != row.want {
			t.Errorf("%s: %d clients, want %d", row.name, got, row.want)
		}
	}
}

func TestMaxClientsIsWithinTheLimitOnOpenFiles(t *testing.T) {
	p := start(t, newDisk(), func(c *config.Config) { c.MaxClients = math.MaxUint32 })
	limit := strconv.Itoa(p.clientLimit())
	dialogue{
		"CONFIG GET maxclients", []any{"maxclients", limit},
		fmt.Sprint("CONFIG SET maxclients ", math.MaxUint32), resptest.Error("ERR CONFIG SET failed (possibly related to argument 'maxclients') - " +
			"The operating system is not able to handle the specified number of clients, try with " + limit),
		"CONFIG SET maxclients 10", "OK",
	}.play(t, p)
}
