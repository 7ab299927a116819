package clocks

import (
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/cluster/rpc/rpctest"
)

func TestOnlyAMajorityDeterminesTheTime(t *testing.T) {
	const h = time.Hour
	for name, c := range map[string]struct {
		survey   survey
		members  int
		min, max time.Duration
		agreed   bool
	}{
		"standalone":              {survey{0}, 1, 0, 0, true},
		"another node is wrong":   {survey{0, 0, h}, 3, 0, 0, true},
		"this node is wrong":      {survey{-h, -h, 0}, 3, -h, -h, true},
		"one wrong and one down":  {survey{-h, 0}, 3, -h, 0, false},
		"all differ":              {survey{0, h, 2 * h}, 3, h, h, false},
		"two against two":         {survey{0, 0, h, h}, 4, 0, h, false},
		"only a minority answers": {survey{0, 0}, 5, 0, 0, false},
	} {
		offset, agreed := c.survey.agreed(c.members)
		if skew := c.survey.skew(); skew != (replication.Skew{Min: c.min, Max: c.max}) || agreed != c.agreed || agreed && offset != c.min {
			t.Errorf("%s: %+v, agreed on %v: %t", name, skew, offset, agreed)
		}
	}
}

func TestCallsKeepTheirWireFormat(t *testing.T) {
	rpctest.Golden(t, readClock, rpc.None{}, 1_700_000_000_123)
	rpctest.Golden(t, stepClocks, stepRequest{DryRun: true}, stepResponse{[]stats.ClockStep{{Partition: 1, By: -5000}}, "failed"})
}
