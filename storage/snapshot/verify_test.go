package snapshot_test

import (
	"context"
	"errors"
	"path/filepath"
	"sync"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/storage/snapshot"
	"github.com/millrace-io/millrace/storage/vfs"
)

// twoSnapshots returns a disk with snapshots at 10 and 20, and their paths, newest first.
func twoSnapshots(t *testing.T) (m *vfs.Mem, paths []string) {
	m = newMem(t)
	s := open(t, m)
	must.OK(t, save(s, 10))
	must.OK(t, save(s, 20))
	for _, info := range s.List() {
		paths = append(paths, filepath.Join(where, info.ID+".snap"))
	}
	return m, paths
}

func damageBody(t *testing.T, m *vfs.Mem, path string) {
	b := readFile(t, m, path)
	b[len(b)/2] ^= 1
	writeFile(t, m, path, b)
}

func TestFirstCandidateIsVerified(t *testing.T) {
	m, paths := twoSnapshots(t)
	damageBody(t, m, paths[0])
	if got := open(t, m).Candidates(); len(got) != 1 || got[0].Index != 10 {
		t.Fatalf("candidates %v, want only index 10", got)
	}
}

func TestOlderCandidateIsVerifiedOnDemand(t *testing.T) {
	m, paths := twoSnapshots(t)
	damageBody(t, m, paths[1])
	s := open(t, m)
	both := s.Candidates()
	if len(both) != 2 || both[1].Index != 10 {
		t.Fatalf("candidates %v, want both", both)
	}
	if _, err := s.Verify(both[1].ID); !errors.As(err, new(*snapshot.CorruptionError)) {
		t.Errorf("Verify: %v, want corruption", err)
	}
	if got := s.Candidates(); len(got) != 1 || got[0].Index != 20 {
		t.Errorf("candidates %v, want only index 20", got)
	}
}

func TestCanceledVerificationIsRepeated(t *testing.T) {
	m, paths := twoSnapshots(t)
	damageBody(t, m, paths[1])
	s := open(t, m)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	wantIs(t, s.VerifyAll(ctx), context.Canceled)
	if got := s.Candidates(); len(got) != 2 {
		t.Errorf("candidates %v: the canceled call has read the older snapshot", got)
	}
	wantIndexes(t, s, "20")
}

func TestVerificationDoesNotBlockTheStore(t *testing.T) {
	m, paths := twoSnapshots(t)
	pause := func() {}
	s := open(t, vfs.WithFaults(m, func(op vfs.Op) error {
		if op.Kind == vfs.OpRead && op.Path == paths[1] {
			pause()
		}
		return nil
	}))
	s.Candidates()
	reading, resume := make(chan struct{}), make(chan struct{})
	pause = sync.OnceFunc(func() {
		close(reading)
		<-resume
	})
	listed := make(chan string)
	go func() { listed <- indexes(s) }()
	<-reading
	wantContent(t, s, s.Candidates()[0])
	must.OK(t, save(s, 30))
	close(resume)
	if got := <-listed; got != "30 20 10" {
		t.Errorf("listed %q: a snapshot must not be removed while it is verified", got)
	}
}
