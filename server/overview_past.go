package server

import (
	"path/filepath"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/front/figures"
	"github.com/millrace-io/millrace/internal/front/history"
	"github.com/millrace-io/millrace/server/recorder"
)

func (n *Node) openRecorder() error {
	folder := n.disk.Folder
	o := recorder.Options{
		History: history.Open(folder.FS(), filepath.Join(folder.Dir(), history.Folder)),
		Node:    func() (id, addr string) { return commands.NodeID(n.start.origin.Node).String(), n.addrs.first() },
		Figures: n.figures, Streams: func() ([]figures.Stream, time.Duration) {
			return commands.KeptFigures(node{n}.View(), time.Now().UnixMilli())
		},
		Seen: n.seen, Logger: n.logger,
	}
	if n.membership != nil {
		o.Cluster = n.membership
	}
	n.recorder = recorder.New(o)
	return nil
}

// History implements commands.Operator.
func (v node) History(s commands.HistorySpan) ([]byte, error) { return v.n.recorder.Nodes(s) }

// StreamHistory implements commands.Operator.
func (v node) StreamHistory(s commands.HistorySpan, db int, streams []string) ([]byte, error) {
	return v.n.recorder.Streams(s, db, streams, func(stream string) (names []string) {
		f, _ := v.streamFigure(db, []byte(stream))
		if f == nil {
			return nil
		}
		for i := range f.Shown[:min(len(f.Shown), commands.KeptPerStream)] {
			names = append(names, f.Shown[i].Name)
		}
		return names
	})
}

// Mark implements commands.Operator.
func (v node) Mark(text, user string) { v.n.recorder.Mark(text, user) }
