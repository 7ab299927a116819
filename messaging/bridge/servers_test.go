package bridge_test

import (
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

// sources are the servers whose entries have positions.
var sources = map[string]func(*testing.T) string{
	"Millrace": func(t *testing.T) string { return millracetest.Run(t).URL() },
	"Redis":    func(t *testing.T) string { return redistest.StartURL(t) },
}

func TestEntriesWithAnIDOfTheGeneratedFormAreAllCopied(t *testing.T) {
	for name, start := range sources {
		t.Run(name, func(t *testing.T) {
			from, to := start(t), millracetest.Run(t).URL()
			want := []string{"on", "off", "on", "last"}
			source := openServer(t, from)
			for _, value := range want {
				source.do("XADD in * id " + generatedID + " data " + value)
			}
			copyRoute(t, from, to).awaitPage("/metrics", `published_total{route="r"} 4`)
			openServer(t, to).expect("out", want)
		})
	}
}

// Millrace drops the returning message. Redis 7 stores it again, and the loop ends at the target.
func TestLibraryMessageEndsItsLoop(t *testing.T) {
	for name, start := range sources {
		t.Run(name, func(t *testing.T) {
			from, to := start(t), millracetest.Run(t).URL()
			source := openServer(t, from)
			must.OK(t, (&messaging.Producer{Broker: source.Broker}).Publish(t.Context(), messaging.Message{Topic: "in", Value: []byte("1")}))
			r := run(t, fmt.Sprintf(`{connections: {a: %q, b: %q}, routes: [
  {name: there, from: {connection: a, topics: [in]}, to: {connection: b, topic: topic}},
  {name: back, from: {connection: b, topics: [in]}, to: {connection: a, topic: topic}}]}`, from, to))
			r.awaitPage("/metrics", `published_total{route="back"} 1`)
			copies := len(source.await("in", 1))
			r.awaitPage("/metrics", fmt.Sprintf(`published_total{route="there"} %d`, copies))
			openServer(t, to).expect("in", []string{"1"})
			if name == "Millrace" && copies != 1 {
				t.Errorf("the source has %d copies", copies)
			}
		})
	}
}

// lossyProxy forwards connections to addr. It cuts the first one that would pass on a reply with the word.
func lossyProxy(t *testing.T, addr, word string) (proxyAddr string, cut *atomic.Bool) {
	l := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	t.Cleanup(func() { must.OK(t, l.Close()) })
	cut = new(atomic.Bool)
	pass := func(to, from net.Conn, cuts bool) {
		defer to.Close()
		defer from.Close()
		buffer := make([]byte, 64<<10)
		for {
			n, err := from.Read(buffer)
			if err != nil || (cuts && strings.Contains(string(buffer[:n]), word) && !cut.Swap(true)) {
				return
			}
			_, _ = to.Write(buffer[:n]) // the other direction notices a failure
		}
	}
	go func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			server, err := net.Dial("tcp", addr)
			if err != nil {
				t.Error(err)
				return
			}
			go pass(server, client, false)
			go pass(client, server, true)
		}
	}()
	return l.Addr().String(), cut
}

func TestLostReplyOfTheSourceKeepsTheOrder(t *testing.T) {
	for name, start := range sources {
		t.Run(name, func(t *testing.T) {
			url := start(t)
			s := openServer(t, url)
			want := append(s.add(0, 600), "victim")
			s.do("XADD in * data victim")
			want = append(want, s.add(600, 1500)...)
			proxy, cut := lossyProxy(t, strings.TrimPrefix(url, "redis://"), "victim")
			copyRoute(t, "redis://"+proxy, url)
			s.expect("out", want)
			if !cut.Load() {
				t.Error("no reply was lost")
			}
		})
	}
}

func TestAddressWithSeveralNodesReachesARedisCluster(t *testing.T) {
	var nodes []server
	var addrs []string
	for _, slots := range []string{"0 8191", "8192 16383"} {
		_, bus, _ := net.SplitHostPort(ports.Reserve(t))
		addr := redistest.Start(t, "--cluster-enabled", "yes", "--cluster-port", bus)
		s := openServer(t, "redis://"+addr)
		s.do("CLUSTER ADDSLOTSRANGE " + slots)
		s.do("ACL SETUSER ann on nopass ~* +@all")
		if nodes != nil {
			nodes[0].do("CLUSTER MEET " + strings.Replace(addr, ":", " ", 1) + " " + bus)
		}
		nodes, addrs = append(nodes, s), append(addrs, addr)
	}
	for _, s := range nodes {
		waittest.Until(t, "the cluster is up", func() bool { return strings.Contains(s.do("CLUSTER INFO"), "cluster_state:ok") })
	}
	url := fmt.Sprintf("redis://ann@%s?addr=%s&max_redirects=5", addrs[0], addrs[1])
	nodes[0].do("XADD {b}.in * data 1") // slot 3300
	run(t, fmt.Sprintf(`{connections: {c: %q}, routes: [{name: r, from: {connection: c, topics: ["{b}.*"]}, to: {connection: c, topic: '"a"'}}]}`, url))
	nodes[1].expect("a", []string{"1"}) // slot 15495

	if clients := nodes[1].do("CLIENT LIST"); !strings.Contains(clients, "user=ann") {
		t.Errorf("the bridge has not logged in as ann:\n%s", clients)
	}
}

// The topic has no KEY, so it cannot keep the order of the messages' keys.
func TestRouteWaitsForATargetThatCanOrderItsKeys(t *testing.T) {
	url := millracetest.RunPartitioned(t, 2).URL()
	s := openServer(t, url)
	s.do("XQ.TOPIC out SHARDS 4")
	s.do("XADD in * key ann data 1")
	s.do("XADD in * key ann data 2")
	r := copyRoute(t, url, url)
	r.awaitPage("/readyz", "cannot publish to")
	r.awaitPage("/readyz", "KEY")
	s.do("DEL out")
	s.expect("out", []string{"1", "2"})
	r.awaitPage("/metrics", `dead_total{route="r"} 0`)
}
