package assembly

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/config"
)

// Whatever a client has the node hold for it counts for maxmemory-clients. The client that takes most is closed, no other.
func TestClientThatTakesMostMemoryIsClosed(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends many megabytes")
	t.Parallel()
	large := strings.Repeat("x", 4<<20)
	var names strings.Builder
	for i := range 20_000 {
		fmt.Fprintf(&names, " name:%d", i)
	}
	for _, listener := range []config.Listener{config.ListenerAuto, config.ListenerRedcon} {
		p := start(t, newDisk(), func(c *config.Config) { c.Listener = listener })
		admin := dial(t, p)
		for _, row := range []struct {
			name  string
			sends []string
			raw   string
		}{
			{name: "a transaction", sends: []string{"MULTI", "SET k " + large}},
			{name: "subscriptions", sends: []string{"SUBSCRIBE" + names.String()}},
			{name: "watched keys", sends: []string{"WATCH" + names.String()}},
			{name: "replies that are not read", sends: []string{"ECHO " + large, "ECHO " + large, "ECHO " + large}},
			{name: "half a request", raw: "*2\r\n$4\r\nECHO\r\n$5000000\r\n" + large},
		} {
			t.Run(fmt.Sprint(listener, "/", row.name), func(t *testing.T) {
				admin.Must(t, "CONFIG SET maxmemory-clients 0")
				spared, greedy, small := dial(t, p), dial(t, p), dial(t, p)
				spared.Must(t, "CLIENT NO-EVICT ON")
				spared.Must(t, "MULTI")
				spared.Must(t, "SET k "+large)
				small.Must(t, "SUBSCRIBE one")
				before := p.collector.Stats(stats.OfClients | stats.OfTraffic)
				go func() { // it may never end: a node takes no more from a client that does not read
					if greedy.SendLines(row.sends...) == nil {
						_, _ = io.WriteString(greedy, row.raw)
					}
				}()
				waittest.Until(t, "it takes memory", func() bool { return p.collector.Stats(stats.OfClients).Clients.Bytes > before.Clients.Bytes+2<<20 })
				admin.Must(t, "CONFIG SET maxmemory-clients 1mb")
				waittest.Until(t, "one is closed", func() bool { return p.collector.Stats(stats.OfTraffic).Traffic.Evicted == before.Traffic.Evicted+1 })
				greedy.SetReadDeadline(time.Now().Add(patience))
				if _, err := io.Copy(io.Discard, greedy); err != nil && strings.Contains(err.Error(), "timeout") {
					t.Error("its connection stays open")
				}
				small.Must(t, "UNSUBSCRIBE")
				spared.Must(t, "DISCARD")
			})
		}
	}
}
