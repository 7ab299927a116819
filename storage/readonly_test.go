package storage_test

import (
	"errors"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/storage"
	"github.com/millrace-io/millrace/storage/vfs"
)

func openRead(m vfs.FS) (*storage.DataDir, error) {
	return storage.OpenReadOnly(m, dir, storage.ReadOptions{})
}

func TestReadOnlyChangesNothing(t *testing.T) {
	m := made(t)
	fsys := vfs.WithFaults(m, func(op vfs.Op) error {
		if op.Kind.Changes() {
			t.Errorf("did %v", op)
		}
		return nil
	})
	f, err := openRead(fsys)
	must.OK(t, err)
	if f.Node().ID != "n1" || f.NodeErr() != nil || f.Running() {
		t.Errorf("node %+v, %v, running %v", f.Node(), f.NodeErr(), f.Running())
	}
	must.OK(t, f.Close())
}

func TestReadersShareAndKeepAServerOut(t *testing.T) {
	m := made(t)
	a, err := openRead(m)
	must.OK(t, err)
	b, err := openRead(m)
	must.OK(t, err)
	_, err = storage.Open(m, dir, noNewNode(t))
	wantLine(t, err, storage.ErrInUse, "a command that reads the directory")
	must.OK(t, a.Close())
	must.OK(t, b.Close())
	f, err := storage.Open(m, dir, noNewNode(t))
	must.OK(t, err)
	must.OK(t, f.Close())
}

func TestReadingWhileAServerRuns(t *testing.T) {
	m := made(t)
	server, err := storage.Open(m, dir, noNewNode(t))
	must.OK(t, err)
	_, err = openRead(m)
	wantLine(t, err, storage.ErrInUse, "stop that node first: a data directory cannot be read while a node is writing to it")
	f, err := storage.OpenReadOnly(m, dir, storage.ReadOptions{WhileRunning: true})
	must.OK(t, err)
	if !f.Running() || f.Node().ID != "n1" {
		t.Errorf("running %v, node %+v", f.Running(), f.Node())
	}
	must.OK(t, f.Close())
	must.OK(t, server.Close())
}

func TestReadOnlyOfDamagedDirectory(t *testing.T) {
	t.Run("no directory", func(t *testing.T) {
		_, err := openRead(vfs.NewMem())
		wantLine(t, err, storage.ErrNoData, "check --dir")
	})
	t.Run("another directory", func(t *testing.T) {
		m := vfs.NewMem()
		must.OK(t, m.MkdirAll(dir+"/photos", 0o700))
		_, err := openRead(m)
		wantLine(t, err, storage.ErrNoData, "check --dir")
	})
	t.Run("a file", func(t *testing.T) {
		m := vfs.NewMem()
		must.OK(t, m.MkdirAll("/srv/millrace", 0o700))
		put(t, m, dir, "")
		_, err := openRead(m)
		wantLine(t, err, storage.ErrNotDir, "check --dir")
	})
	t.Run("newer format", func(t *testing.T) {
		m := made(t)
		content(`{"format": 9}`)(t, m)
		_, err := openRead(m)
		wantLine(t, err, storage.ErrNewerFormat, "format 9")
		f, err := storage.Open(m, dir+"/other", options("n2")) // no lock is left behind
		must.OK(t, err)
		must.OK(t, f.Close())
	})
	for name, hurt := range map[string]func(*testing.T, *vfs.Mem){
		"damaged node.json": func(t *testing.T, m *vfs.Mem) { content("{")(t, m) },
		"no node.json": func(t *testing.T, m *vfs.Mem) {
			must.OK(t, m.MkdirAll(dir+"/log", 0o700))
			must.OK(t, m.Remove(dir+"/node.json"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := made(t)
			hurt(t, m)
			f, err := openRead(m)
			must.OK(t, err)
			if !errors.Is(f.NodeErr(), storage.ErrDamaged) {
				t.Errorf("NodeErr = %v", f.NodeErr())
			}
			must.OK(t, f.Close())
		})
	}
	t.Run("a copy without LOCK", func(t *testing.T) {
		m := made(t)
		must.OK(t, m.Remove(dir+"/LOCK"))
		f, err := openRead(m)
		must.OK(t, err)
		must.OK(t, f.Close())
		if _, err := m.Stat(dir + "/LOCK"); err == nil {
			t.Error("reading made a LOCK")
		}
	})
}
