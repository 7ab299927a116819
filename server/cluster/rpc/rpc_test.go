package rpc_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/cluster/rpc/rpctest"
)

type greeting struct{ Name []byte }

var greet = rpc.Method[greeting, string]{Name: "test.Greet", Timeout: time.Second, Stage: rpc.Joined}

func handleGreet(ctx context.Context, from mesh.Identity, g greeting) (string, error) {
	if g.Name == nil {
		<-ctx.Done()
	}
	return fmt.Sprintf("%x from %d", g.Name, from.Node), ctx.Err()
}

func TestNewMethodsKeepTheirWireFormat(t *testing.T) {
	rpctest.Golden(t, greet, greeting{[]byte{0xff}}, "hello")
}

func TestFanOutReturnsEachNodesOutcome(t *testing.T) {
	var network rpctest.Network
	self, other, starting := network.Add(1), network.Add(2), network.Add(3)
	network.Add(4) // it does not know the method
	for _, p := range []*rpc.Peers{self, other, starting} {
		greet.Handle(p, handleGreet)
	}
	starting.SetStage(rpc.Starting)
	r := greet.All(t.Context(), self, []uint64{2, 1, 3, 4, 5}, greeting{[]byte{0xff}})
	if r[0].Node != 2 || r[0].Value != "ff from 1" || r[1].Value != "ff from 1" || r[0].Err != nil || r[1].Err != nil {
		t.Errorf("nodes that are up: %+v", r[:2])
	}
	unknown := errors.Is(r[3].Err, rpc.ErrUnknownMethod) && !errors.Is(r[2].Err, rpc.ErrUnknownMethod)
	if !errors.Is(r[2].Err, rpc.ErrNotReady) || !unknown || errors.Is(r[3].Err, rpc.ErrNotReady) || !errors.Is(r[4].Err, rpctest.ErrUnreachable) {
		t.Errorf("nodes that fail: %+v", r[2:])
	}
}

func TestCallEndsAtTheMethodsTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network rpctest.Network
		greet.Handle(network.Add(2), handleGreet)
		began := time.Now()
		if _, err := greet.Call(t.Context(), network.Add(1), 2, greeting{}); err == nil || time.Since(began) != greet.Timeout {
			t.Errorf("%v after %v", err, time.Since(began))
		}
	})
}

// incoming is a transport on which the test plays the other node.
type incoming struct {
	rpc.Transport
	calls map[mesh.Kind]func(context.Context, mesh.Identity, []byte) ([]byte, error)
	err   error // of every outgoing call
}

func (in *incoming) HandleCall(kind mesh.Kind, h func(context.Context, mesh.Identity, []byte) ([]byte, error)) {
	in.calls[kind] = h
}

func (in *incoming) Call(context.Context, uint64, mesh.Kind, []byte) ([]byte, error) {
	return nil, in.err
}

func newIncoming() (*incoming, *rpc.Peers) {
	in := &incoming{calls: map[mesh.Kind]func(context.Context, mesh.Identity, []byte) ([]byte, error){}}
	p := rpc.New(mesh.Identity{Node: 1, Cluster: "ours"}, in)
	p.SetStage(rpc.Serving)
	return in, p
}

func TestOnlyPublicMethodsAnswerOutsiders(t *testing.T) {
	for _, public := range []bool{false, true} {
		in, p := newIncoming()
		m := greet
		m.Public = public
		m.Handle(p, handleGreet)
		if _, err := in.calls[16](t.Context(), mesh.Identity{Node: 2}, []byte("test.Greet\n"+`{"Name":"/w=="}`)); (err == nil) != public {
			t.Errorf("public %v: %v", public, err)
		}
	}
}

func TestRemovalNeedsAPeerThatKnowsTheSecret(t *testing.T) {
	const text = "node 1 was removed from the cluster c"
	for sent, want := range map[error]bool{
		&mesh.RemoteError{Text: text}: true, &mesh.RefusedError{Reason: text, Proven: true}: true, &mesh.RefusedError{Reason: text}: false, errors.New(text): false,
	} {
		in, p := newIncoming()
		in.err = sent
		if _, err := greet.Call(t.Context(), p, 2, greeting{}); errors.Is(err, rpc.ErrRemoved) != want {
			t.Errorf("%#v: removed is %v", sent, !want)
		}
	}
}

func accept[Request, Response any](p *rpc.Peers, name string) {
	rpc.Method[Request, Response]{Name: name}.Handle(p, func(context.Context, mesh.Identity, Request) (r Response, _ error) { return r, nil })
}

// No request may crash the dispatch or a codec.
func FuzzIncomingCall(f *testing.F) {
	type item struct {
		Key  struct{ Hash [16]byte }
		Size uint64
	}
	in, p := newIncoming()
	type offer struct {
		Group uint32
		Items []item
	}
	accept[greeting, string](p, "test.Greet")
	accept[offer, rpc.None](p, "tiered.Offer")
	accept[struct{ Action, ID string }, []byte](p, "membership.ControlImport")
	accept[uint64, bool](p, "membership.KillClient")
	accept[struct{}, rpc.None](p, "reshard.Prepare")
	accept[string, rpc.None](p, "backups.Close")
	accept[string, rpc.None](p, "archiver.Resume")
	for kind := range in.calls {
		for _, body := range []string{"", "O\x02short", "a b", `B{"close":"x"}`, "A\x01", `{"kind":"still"}`, "test.Greet\n{}"} {
			f.Add(uint8(kind), []byte(body))
		}
	}
	f.Fuzz(func(t *testing.T, kind uint8, body []byte) {
		if h := in.calls[mesh.Kind(kind)]; h != nil {
			if response, err := h(t.Context(), mesh.Identity{Cluster: "ours"}, body); err != nil && response != nil {
				t.Errorf("both a response and an error: %q, %v", response, err)
			}
		}
	})
}
