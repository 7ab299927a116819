package offline

import (
	"errors"
	"path/filepath"
	"strings"

	"github.com/millrace-io/millrace/replication/raftstore"
	"github.com/millrace-io/millrace/server/observe/history"
	"github.com/millrace-io/millrace/storage"
	"github.com/millrace-io/millrace/storage/log"
	"github.com/millrace-io/millrace/storage/snapshot"
	"github.com/millrace-io/millrace/storage/vfs"
)

func openReadOnly(dir string) (*storage.DataDir, error) {
	return storage.OpenReadOnly(vfs.OS(), dir, storage.ReadOptions{})
}

// Examine reads all of a data directory and verifies every checksum, without modifying anything. On corruption, the error names the
// file, the offset and the remedy, and the findings still describe what was read. The findings are nil if the directory can't be
// opened.
func Examine(dir string) (*Findings, error) {
	dataDir, err := openReadOnly(dir)
	if err != nil {
		return nil, err
	}
	defer dataDir.Close()
	if err := dataDir.NodeErr(); err != nil {
		return nil, err
	}
	node := dataDir.Node()
	found := &Findings{
		Node: node.ID, Cluster: node.ClusterID, Created: node.Created, Partitions: node.Partitions,
		Segments: []FoundSegment{}, Groups: []FoundGroup{}, Unused: []string{}, Snapshots: []FoundSnapshot{},
		Packs: FoundPacks{Damage: []string{}, Missing: []string{}, Unnamed: []string{}},
	}
	found.History = FoundHistory(history.Examine(vfs.OS(), filepath.Join(dir, history.DirName)))
	err = errors.Join(found.readLog(dir), found.readSnapshots(dir), found.readPacks(dir))
	if err != nil {
		found.Damage = strings.TrimSpace(err.Error())
	}
	return found, err
}

func (f *Findings) readLog(dir string) error {
	report, err := log.Inspect(vfs.OS(), filepath.Join(dir, storage.LogDirName), nil)
	for _, s := range report.Segments {
		f.Segments = append(f.Segments, FoundSegment{Path: s.Path, Frames: s.Frames, Entries: s.Entries, Used: s.End, Bytes: s.Size})
	}
	for _, g := range report.Groups {
		f.Groups = append(f.Groups, FoundGroup{Group: uint32(g.ID), First: g.First, Last: g.Last, Bytes: g.Bytes, Term: g.State.Term})
	}
	if t := report.Torn; t != nil {
		f.Torn = &FoundTail{Path: t.Path, Offset: t.Offset, Bytes: t.Bytes}
	}
	f.Unused = append(f.Unused, report.Unused...)
	return ExplainDamage(err)
}

func (f *Findings) readSnapshots(dir string) error {
	groups, err := snapshot.Groups(vfs.OS(), dir)
	if err != nil {
		return err
	}
	for _, g := range groups {
		store, err := snapshot.OpenReadOnly(vfs.OS(), dir, g)
		if err != nil {
			return err
		}
		for _, info := range store.List() {
			f.Snapshots = append(f.Snapshots, findSnapshot(g, &info))
		}
		for _, bad := range store.Damaged() {
			err = errors.Join(err, bad)
			f.Snapshots = append(f.Snapshots, FoundSnapshot{Group: g, Members: []FoundMember{}, Damage: strings.TrimSpace(bad.Error())})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func findSnapshot(group uint32, info *snapshot.Info) FoundSnapshot {
	s := FoundSnapshot{Group: group, ID: info.ID, Index: info.Index, Term: info.Term, Bytes: info.Bytes, Members: []FoundMember{}}
	members, err := raftstore.Members(info.Configuration)
	for _, m := range members {
		s.Members = append(s.Members, FoundMember(m))
	}
	if err != nil {
		s.Damage = err.Error()
	}
	return s
}
