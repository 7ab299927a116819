//go:build gate

package web

import (
	"context"
	"net"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	api "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// While leaders are killed in turn, a producer with idempotency keys and a Follow client neither lose nor duplicate an entry. Each
// failed call is retried on the next node.
func TestAPIFollowsThroughKills(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further kill -9 test; see TestKillLosesNothingAcknowledged")
	t.Parallel()
	c := node.NewCluster(t)
	var conns []*grpc.ClientConn
	for _, m := range c.Nodes {
		conns = append(conns, grpcTo(t, httpOf(t, m.Addr)))
	}
	ctx, cancel := context.WithTimeout(t.Context(), waittest.Patience)
	defer cancel()

	var added, stop atomic.Int64 // stop is the final count, or 0 while it is unknown
	produced := make(chan struct{})
	go func() {
		defer close(produced)
		for n := int64(1); ctx.Err() == nil && (stop.Load() == 0 || n <= stop.Load()); n++ {
			appendOnce(ctx, conns, n)
			added.Store(n)
		}
	}()
	var seen atomic.Int64
	followed := make(chan struct{})
	go func() {
		defer close(followed)
		position := ""
		for node := 0; ctx.Err() == nil && (stop.Load() == 0 || seen.Load() < stop.Load()); node++ {
			follow(t, ctx, conns[node%len(conns)], &position, &seen, &stop)
		}
	}()

	more := func() {
		t.Helper()
		from := seen.Load()
		waittest.Until(t, "more entries are followed", func() bool { return seen.Load() > from+50 })
	}
	for range max(1, *node.Cycles-2) { // each cycle takes as long as several kills of a standalone node
		more()
		i := c.LeaderOf("s") // the kill forces a new leader
		c.Nodes[i].Kill()
		more()
		c.Start(i)
		c.AwaitStable()
	}
	stop.Store(added.Load() + 50)
	<-produced
	<-followed
	if seen.Load() != stop.Load() {
		t.Errorf("%d entries were followed of %d", seen.Load(), stop.Load())
	}
}

// httpOf returns the HTTP address of the node whose client address is addr.
func httpOf(t *testing.T, addr string) string {
	t.Helper()
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		t.Fatal(err)
	}
	n, err := strconv.Atoi(port)
	if err != nil {
		t.Fatal(err)
	}
	return net.JoinHostPort(host, strconv.Itoa(n+2000))
}

// appendOnce retries an append until a node responds.
func appendOnce(ctx context.Context, conns []*grpc.ClientConn, n int64) {
	text := strconv.FormatInt(n, 10)
	for node := 0; ctx.Err() == nil; node++ {
		asked, cancel := context.WithTimeout(ctx, time.Second)
		_, err := api.NewStreamsClient(conns[node%len(conns)]).Append(asked, &api.AppendRequest{
			Stream: "s", Producer: "p", IdempotencyKey: text, Fields: fields("n", text),
		})
		cancel()
		if err == nil {
			return
		}
	}
}

// follow follows the stream on one node until the call fails, and checks that the entries are consecutive.
func follow(t *testing.T, ctx context.Context, conn *grpc.ClientConn, position *string, seen, stop *atomic.Int64) {
	stream, err := api.NewStreamsClient(conn).Follow(ctx, &api.FollowRequest{Stream: "s", After: *position})
	for err == nil && (stop.Load() == 0 || seen.Load() < stop.Load()) {
		var answer *api.FollowResponse
		if answer, err = stream.Recv(); err != nil {
			return
		}
		for _, e := range answer.Entries {
			if n := string(e.Fields[0].Value); n != strconv.FormatInt(seen.Load()+1, 10) {
				t.Errorf("after entry %d came %s", seen.Load(), n)
			}
			seen.Add(1)
		}
		*position = answer.Position
	}
}
