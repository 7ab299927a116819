package raftshim_test

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/replication/raftstore"
	"github.com/millrace-io/millrace/storage/snapshot"
	"github.com/millrace-io/millrace/storage/vfs"
)

// snapshotRPC returns a leader's message with an empty snapshot.
func (p *bareReplica) snapshotRPC(t *testing.T, index uint64, responses chan raft.RPCResponse) raft.RPC {
	store, err := snapshot.Open(vfs.NewMem(), "/", 1)
	must.OK(t, err)
	members := raft.Configuration{Servers: p.servers}
	sink, err := raftstore.NewSnapshots(store, p.log).Create(1, index, 1, members, 1, nil)
	must.OK(t, err)
	must.OK(t, sink.Close())
	file, err := store.Open(sink.ID())
	must.OK(t, err)
	return raft.RPC{Reader: file.Raw(), RespChan: responses, Command: &raft.InstallSnapshotRequest{
		RPCHeader: header("2"), SnapshotVersion: 1, Term: 1, LastLogIndex: index, LastLogTerm: 1, Size: file.Size(),
		Configuration: raft.EncodeConfiguration(members), ConfigurationIndex: 1,
	}}
}

func TestOlderSnapshotDuringAnInstallationIsNotInstalled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		transport := newByHand()
		p := openByHand(t, vfs.NewMem(), transport, time.Minute)
		responses := make(chan raft.RPCResponse, 2)
		slow, sender := io.Pipe()
		newer := p.snapshotRPC(t, 20, responses)
		newer.Reader = io.MultiReader(newer.Reader, slow)
		older := p.snapshotRPC(t, 10, responses)
		transport.rpcs <- newer
		go func() { transport.rpcs <- older }()
		synctest.Wait()
		must.OK(t, sender.Close())
		for range 2 {
			if r := <-responses; r.Error != nil {
				t.Error(r.Error)
			}
		}
		if got := p.raft.AppliedIndex(); got != 20 {
			t.Errorf("the state is at entry %d, want 20", got)
		}
		must.OK(t, p.stop())
	})
}
