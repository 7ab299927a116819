//go:build gate

package standalone

import (
	"bufio"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// Checks the memory used by 100,000 subscriptions, and that they are removed when their connections close.
func TestManySubscriptions(t *testing.T) {
	suite.Heavy(t, suite.Gate, "fills buffers of many megabytes; package resp tests the limits")
	t.Parallel()
	const connections, each = 100, 1000
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		c := p.Client()
		node.MustDo(t, c, "PING")
		before := node.Memory(t, p.Pid(), "VmRSS")
		began := time.Now()
		conns := make([]node.RawConn, connections)
		for i := range conns {
			conns[i] = node.DialRaw(t, p.Addr)
			words := []string{"SUBSCRIBE"}
			size := 0
			for j := range each {
				name := fmt.Sprintf("channel:%03d:%04d", i, j)
				words = append(words, name)
				size += len(reply("subscribe", name, fmt.Sprint(":", j+1)))
			}
			conns[i].Send(node.Encode(words...))
			if _, err := io.CopyN(io.Discard, bufio.NewReader(conns[i]), int64(size)); err != nil {
				t.Fatal(err)
			}
		}
		size := (node.Memory(t, p.Pid(), "VmRSS") - before) / (connections * each)
		t.Logf("%d subscriptions in %v, %d bytes for each", connections*each, time.Since(began), size)
		if size > 1024 {
			t.Errorf("%d bytes for a subscription", size)
		}
		if n := c.InfoMap(t.Context(), "stats").Val()["Stats"]["pubsub_channels"]; n != fmt.Sprint(connections*each) {
			t.Errorf("%s channels", n)
		}
		publisher := node.DialRaw(t, p.Addr)
		began = time.Now()
		var pipeline strings.Builder
		for j := range 10 {
			for i := range conns {
				pipeline.WriteString(node.Encode("PUBLISH", fmt.Sprintf("channel:%03d:%04d", i, j), "m"))
			}
		}
		publisher.Send(pipeline.String())
		publisher.Expect(strings.Repeat(":1\r\n", 10*connections), false, false)
		t.Logf("%d messages to one subscriber each in %v", 10*connections, time.Since(began))
		began = time.Now()
		for _, conn := range conns {
			conn.Close()
		}
		waittest.Until(t, "all subscriptions are gone", func() bool {
			return c.InfoMap(t.Context(), "stats").Val()["Stats"]["pubsub_channels"] == "0"
		})
		t.Logf("gone after %v", time.Since(began))
	})
}
