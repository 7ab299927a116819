package offline

import (
	"io"
	"time"

	"github.com/millrace-io/millrace/internal/export"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/fsm"
)

// Export writes the keys of a backup to a file for other programs. It returns what that has, and the moment of the backup. After an
// error the file is of no use.
func Export(from io.Reader, to io.Writer, o export.Options) (*export.Report, time.Time, error) {
	w := export.NewWriter(to, o, time.Now().UnixMilli())
	content, err := readBackup(from, 0, func(_ int, _ uint64, r replication.SectionReader) (*keyspace.State, error) {
		state, err := fsm.StateIn(r)
		if err != nil {
			return nil, err
		}
		return state, w.Partition(state.View())
	})
	if err != nil {
		return nil, time.Time{}, err
	}
	return &w.Report, content.Moment, w.Close()
}
