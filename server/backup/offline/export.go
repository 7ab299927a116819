package offline

import (
	"io"
	"time"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/server/migrate/export"
)

// Export writes the keys of a backup to a file for other programs. It returns a report on the file and the time of the backup. After
// an error the file is unusable.
func Export(from io.Reader, to io.Writer, o export.Options) (*export.Report, time.Time, error) {
	w := export.NewWriter(to, o, time.Now().UnixMilli())
	content, err := readStates(from, func(state *keyspace.State) error { return w.Partition(state.View()) }, w.Close)
	if err != nil {
		return nil, time.Time{}, err
	}
	return &w.Report, content.Moment, nil
}
