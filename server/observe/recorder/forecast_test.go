package recorder

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/storage/vfs"
)

func TestWhenTheDiskWillBeFull(t *testing.T) {
	const gb = 1e9
	for _, row := range []struct {
		name  string
		known int                      // minutes of history
		free  func(minute int) float64 // minutes before now, the last one is 0
		want  time.Duration            // until it is full, a tenth more or less; 0: not known
	}{
		{"it fills", 360, func(m int) float64 { return 60*gb + float64(m)*0.1*gb }, 10 * time.Hour},
		{"it fills, and there is an hour of history", 60, func(m int) float64 { return 60*gb + float64(m)*0.1*gb }, 10 * time.Hour},
		{"it fills, and there is too little history", 59, func(m int) float64 { return 60*gb + float64(m)*0.1*gb }, 0},
		{"it fills slowly", 360, func(m int) float64 { return 300*gb + float64(m)*0.1*gb }, 0},
		{"it is flat", 360, func(int) float64 { return 60 * gb }, 0},
		{"it gets emptier", 360, func(m int) float64 { return 60*gb - float64(m)*0.1*gb }, 0},
		{"somebody has just made room", 360, func(m int) float64 {
			return min(1, float64(m))*(10*gb+float64(m)*0.1*gb) + (1-min(1, float64(m)))*90*gb
		}, 0},
		{"snapshots free the log", 360, func(m int) float64 { return 60*gb + float64(m%50)*0.5*gb }, 0},
		{"snapshots free less than is added", 360, func(m int) float64 { return 60*gb + float64(m%50)*0.01*gb + float64(m/50)*5*gb }, 12 * time.Hour},
		{"nobody knows how much is free", 360, func(int) float64 { return -1 }, 0},
	} {
		now := time.Date(2026, 12, 20, 12, 0, 0, 0, time.UTC)
		c := stats.TimeSeries{From: now.Add(-rateWindow), Every: time.Minute, Steps: make([]stats.Step, 360)}
		for m := 1; m <= row.known; m++ {
			free := row.free(m)
			c.Steps[360-m] = stats.Step{Low: free, Mean: free, High: free, Known: free >= 0}
		}
		at := fullAt(now, row.free(0), c)
		if got := at.Sub(now); at.IsZero() != (row.want == 0) || row.want > 0 && (got < row.want*9/10 || got > row.want*11/10) {
			t.Errorf("%s: full at %v, in %v, want %v", row.name, at, got, row.want)
		}
	}
}

// The recorder looks ahead with each sample. What it knows outlives a restart.
func TestANewProcessKnowsHowFastTheDiskFills(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		f := &fake{id: "a", fs: vfs.NewMem(), began: began, free: func() int64 { return 1e9 - int64(time.Since(began)/time.Second)*100_000 }}
		f.runFor(50)
		if at := f.DiskFull(); !at.IsZero() {
			t.Errorf("after 50 minutes it is said to be full at %v", at)
		}
		f.runFor(20)
		if got := f.DiskFull().Sub(began); got < 2*time.Hour || got > 4*time.Hour { // it is after 10,000 seconds
			t.Errorf("full %v after the start", got)
		}
	})
}
