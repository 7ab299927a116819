package collector

import (
	"errors"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/server/observe/streamstats"
)

var errHistoryStalled = errors.New("ERR the history is unavailable because the disk is not responding")

// History returns the reply of MILLRACE HISTORY.
func (c *Collector) History(s commands.HistorySpan) ([]byte, error) {
	if c.o.Disk.StalledFor() >= StalledAfter {
		return nil, errHistoryStalled
	}
	return c.o.Recorder.Nodes(s)
}

// StreamHistory returns the reply of MILLRACE STREAMHISTORY.
func (c *Collector) StreamHistory(s commands.HistorySpan, db int, streams []string) ([]byte, error) {
	if c.o.Disk.StalledFor() >= StalledAfter {
		return nil, errHistoryStalled
	}
	return c.o.Recorder.Streams(s, db, streams, func(stream string) (names []string) {
		f, _ := c.Streams.Stats(db, []byte(stream))
		if f == nil {
			return nil
		}
		for i := range f.Shown[:min(len(f.Shown), streamstats.TrackedPerStream)] {
			names = append(names, f.Shown[i].Name)
		}
		return names
	})
}
