package cluster_test

import (
	"testing"
	"time"

	"github.com/millrace-io/millrace/server/cluster"
)

func TestBackupTimeIsConvertedBetweenClocks(t *testing.T) {
	at := time.Date(2026, 12, 31, 12, 0, 0, 0, time.UTC)
	for name, test := range map[string]struct {
		sender         *time.Duration
		receiver, want time.Duration
	}{
		"sender is ahead":   {new(time.Hour), 0, -time.Hour},
		"receiver is ahead": {new(time.Duration(0)), time.Hour, time.Hour},
		"clocks agree":      {new(time.Hour), time.Hour + 30*time.Millisecond, 0},
		"older sender":      {nil, time.Hour, 0},
	} {
		if got := (cluster.Backup{At: at, Skew: test.sender}).LocalTime(test.receiver).Sub(at); got != test.want {
			t.Errorf("%s: shifted by %v, want %v", name, got, test.want)
		}
	}
}
