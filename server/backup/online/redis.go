package online

import (
	"errors"
	"io"
	"strings"

	"github.com/millrace-io/millrace/rdb"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/migrate/export"
)

var (
	errClientGone = errors.New("the client disconnected")
	errNotAllHere = errors.New("this node does not have all partitions: use millrace export to create the RDB file")
)

// SendForRedis streams an RDB file to send, in parts. It is throttled and limited like any other backup.
func (b *Backups) SendForRedis(functionsOnly bool, send func(part []byte) bool) error {
	id, err := b.begin(false, func(to io.Writer, m *checkpoint, p *pace) error {
		b.closeRemote(m)
		if len(m.remote) > 0 {
			return errNotAllHere
		}
		return b.writeForRedis(pacedWriter{to, p}, m.local, export.Options{Match: "*", NoKeys: functionsOnly, For: rdb.For70})
	})
	if err != nil {
		return err
	}
	defer b.close(id)
	for {
		part, err := b.Part(id)
		switch {
		case err != nil || len(part) == 0:
			return err
		case !send(part):
			return errClientGone
		}
	}
}

func (b *Backups) writeForRedis(to io.Writer, states []replication.Checkpoint, o export.Options) error {
	w := export.NewWriter(to, o, b.o.Partitions.Now().UnixMilli())
	for i, s := range states {
		if err := w.Partition(stateOf(s)); err != nil {
			return err
		}
		states[i] = replication.Checkpoint{} // release its memory
	}
	if err := w.Close(); err != nil {
		return err
	}
	if lost := w.Lost(); lost != nil && !o.NoKeys {
		b.o.Logger.Warn("RDB file omits data that the format cannot hold: use millrace backup for a complete copy",
			"code", "backup-rdb-incomplete", "lacks", strings.Join(lost, "; "))
	}
	return nil
}
