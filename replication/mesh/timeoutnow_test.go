package mesh_test

import (
	"context"
	"errors"
	"os"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/replication/mesh"
)

func sendTimeoutNow(c *cluster) error {
	request := &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{Addr: []byte("1@5")}}
	return c.nodes[1].Transport(7).TimeoutNow("2", "2", request, new(raft.TimeoutNowResponse))
}

func TestTimeoutNowKeepsItsTerm(t *testing.T) {
	both(t, func(t *testing.T, c *cluster) {
		c.linked(2, nil)
		got, ended := make(chan string, 2), make(chan struct{})
		defer close(ended)
		go answer(c.nodes[2].Transport(7), ended, func(rpc raft.RPC) {
			got <- string(rpc.Command.(*raft.TimeoutNowRequest).Addr)
			rpc.Respond(&raft.TimeoutNowResponse{}, errors.New("rejected"))
		})
		if err := sendTimeoutNow(c); err == nil || len(got) != 1 {
			t.Fatalf("%d messages arrived: %v", len(got), err)
		}
		if address := <-got; address != "1@5" {
			t.Errorf("the address is %q, want 1@5", address)
		}
	})
}

func TestGoldenTimeoutNow(t *testing.T) {
	want, err := os.ReadFile("testdata/timeout-now.golden")
	must.OK(t, err)
	both(t, func(t *testing.T, c *cluster) {
		c.linked(2, func(_ uint64, m *mesh.Mesh) {
			m.HandleCall(254, func(_ context.Context, _ mesh.Identity, body []byte) ([]byte, error) {
				if string(body) != string(want) {
					t.Errorf("got %q, want %q", body, want)
				}
				return nil, nil
			})
		})
		must.OK(t, sendTimeoutNow(c))
	})
}
