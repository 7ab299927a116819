package raftstore_test

import (
	"reflect"
	"testing"

	"github.com/millrace-io/millrace/replication/raftstore"
	"github.com/millrace-io/millrace/storage/log"
	"github.com/millrace-io/millrace/storage/vfs"
)

// A crash between the two writes of a vote must not turn it into a vote for another candidate, whose log was
// never checked.
func TestVoteIsOneWrite(t *testing.T) {
	l, err := log.Open(vfs.NewMem(), "log", log.Options{SegmentBytes: log.MinSegmentBytes})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	g := l.Group(1)
	before := log.State{Term: 2, VoteTerm: 1, VoteFor: []byte("2")}
	if err := g.SetState(before); err != nil {
		t.Fatal(err)
	}
	s := raftstore.NewStable(g)
	for _, step := range []struct {
		key  string
		want log.State
	}{
		{"CurrentTerm", log.State{Term: 3, VoteTerm: 1, VoteFor: []byte("2")}},
		{"LastVoteTerm", log.State{Term: 3, VoteTerm: 1, VoteFor: []byte("2")}},
	} {
		if err := s.SetUint64([]byte(step.key), 3); err != nil {
			t.Fatal(err)
		}
		if got := g.State(); !reflect.DeepEqual(got, step.want) {
			t.Errorf("behind %s a crash leaves %+v", step.key, got)
		}
	}
	if err := s.Set([]byte("LastVoteCand"), []byte("3")); err != nil {
		t.Fatal(err)
	}
	if got := g.State(); !reflect.DeepEqual(got, log.State{Term: 3, VoteTerm: 3, VoteFor: []byte("3")}) {
		t.Errorf("the vote is %+v", got)
	}
}
