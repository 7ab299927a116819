package clients

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// This file is the server side of the scenario in integration/clients/README.md, which every client library must pass. It runs the server, kills
// it, and checks its state.

const (
	firstAdds  = 10               // entries added before the first kill
	addsByKill = 10               // entries added after each kill in the adding phase
	playTime   = 10 * time.Minute // exceeded only by a hung program, even on a busy machine
)

// result is the last output line of a client program.
type result struct {
	Library      string   `json:"library"`
	TimedOut     bool     `json:"timed_out"`
	Woken        []string `json:"woken"`
	Heard        []string `json:"heard"`
	Transactions []tx     `json:"transactions"`
	Claimed      []string `json:"claimed"`
	Processed    []string `json:"processed"`
}

// tx is one round of transactions: the reply to the successful EXEC, and whether the EXEC with a modified watched key was aborted.
type tx struct {
	Total   int64  `json:"total"`
	ID      string `json:"id"`
	Refused bool   `json:"refused"`
}

// A program starts a client and returns a dialogue with it. dialogue.said receives the client's output lines, and is closed when the
// client exits. After that, dialogue.trouble returns the reason for the exit.
type program func(ctx context.Context, t *testing.T, addr string) *dialogue

type dialogue struct {
	said    chan string
	answers io.Writer
	mu      sync.Mutex // guards why
	why     string
}

func (d *dialogue) setTrouble(why string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.why = why
}

func (d *dialogue) trouble() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.why
}

// run runs a library's scenario against every topology: a standalone node with each listener, a cluster, and a cluster with redirect
// routing if the library has a Redis Cluster client (clustered). Outside of make trials, only one standalone node is used.
func (start program) run(t *testing.T, clustered program) {
	for _, listener := range node.Listeners {
		t.Run(listener, node.Variant(listener == node.DefaultListener, func(t *testing.T) { start.runOverServer(t, listener) }))
	}
	t.Run("follower", node.Variant(false, start.runOverCluster))
	if clustered != nil {
		t.Run("redirect", node.Variant(false, clustered.runOverRedirect))
	}
}

func (start program) runOverServer(t *testing.T, listener string) {
	ctx, cancel := context.WithTimeout(t.Context(), playTime)
	defer cancel()
	s := &clientRun{t: t, dir: t.TempDir(), args: []string{"--listener", listener}, inDoubt: map[string]bool{}}
	s.open()
	s.d = start(ctx, t, s.p.Addr)
	s.play()
	s.check()
	s.p.MustStop()
}

// runOverCluster runs the scenario against a cluster, with the client connected to a follower. The leader is killed and restarted.
func (start program) runOverCluster(t *testing.T) {
	c := node.NewCluster(t)
	p := c.Nodes[c.Follower()].Server
	start.playOver(t, c, p, goredis.Full(p.Client()))
}

// runOverRedirect runs the scenario with a Redis Cluster client, whose keys are spread over three leaders. The client is given one
// seed address and discovers the leaders.
func (start program) runOverRedirect(t *testing.T) {
	c := node.NewCluster(t, "--partitions", "3", "--routing", "redirect")
	waittest.Until(t, "each node leads a partition", func() bool {
		for asked := range c.Nodes {
			leaders, err := c.Leaders(asked)
			slices.Sort(leaders)
			if err != nil || !slices.Equal(leaders, []int{0, 1, 2}) {
				return false
			}
		}
		return true
	})
	var addrs []string
	for _, m := range c.Nodes {
		addrs = append(addrs, m.Addr)
	}
	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: addrs})
	defer client.Close()
	start.playOver(t, c, c.Nodes[0].Server, client)
}

// playOver runs the scenario against a cluster, with a program that connects to p.
func (start program) playOver(t *testing.T, c *node.Cluster, p *node.Server, client redis.UniversalClient) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), playTime)
	defer cancel()
	s := &clientRun{t: t, cluster: c, p: p, c: client, inDoubt: map[string]bool{}}
	s.d = start(ctx, t, s.p.Addr)
	s.play()
	s.check()
	c.Stop()
}

// clientRun holds the server of one run, and records the replies that the client received.
type clientRun struct {
	t    *testing.T
	dir  string
	args []string
	p    *node.Server          // the node that the client is connected to
	c    redis.UniversalClient // the test's own client, not the one under test
	d    *dialogue

	cluster *node.Cluster // nil if p is a standalone node
	lost    int           // index of the killed cluster node

	added   [][2]string     // n and ID of each acknowledged entry, in order
	inDoubt map[string]bool // values of n that were unacknowledged when the server was killed
	pending []string        // the PEL before the first kill
	got     result
}

// open starts the server on a port that it keeps across restarts.
func (r *clientRun) open() {
	r.t.Helper()
	r.args = append([]string{"--addr", ports.Reserve(r.t)}, r.args...)
	r.p = node.NewServer(r.t, r.dir, r.args...)
	r.c = goredis.Full(r.p.Client())
}

// kill sends SIGKILL to the server or, in a cluster, to the leader for key.
func (r *clientRun) kill(key string) {
	r.t.Helper()
	if r.cluster == nil {
		r.p.Kill()
		return
	}
	r.lost = r.cluster.LeaderOf(key)
	r.cluster.Nodes[r.lost].Kill()
}

// servers returns all running nodes that the client may be connected to.
func (r *clientRun) servers() []*node.Server {
	if r.cluster == nil {
		return []*node.Server{r.p}
	}
	var list []*node.Server
	for _, m := range r.cluster.Nodes {
		list = append(list, m.Server)
	}
	return list
}

// blocked waits until one client is blocked, on any node.
func (r *clientRun) blocked() {
	r.t.Helper()
	var clients []*redis.Client
	for _, p := range r.servers() {
		clients = append(clients, goredis.Full(p.Client()))
	}
	defer func() {
		for i, c := range clients {
			if r.t.Failed() {
				list, err := c.ClientList(context.Background()).Result()
				r.t.Logf("clients of node %d: %v\n%s", i, err, list)
			}
		}
	}()
	waittest.Until(r.t, "one client blocked", func() bool {
		if why := r.d.trouble(); why != "" {
			r.t.Fatalf("the client ended instead of waiting for entries: %s", why)
		}
		waiting := ""
		for _, c := range clients {
			info, err := c.InfoMap(r.t.Context(), "clients").Result()
			if n := info["Clients"]["blocked_clients"]; err != nil || n != "0" {
				waiting += n
			}
		}
		return waiting == "1"
	})
}

// restart restarts the killed node. In a cluster it waits until that node is the leader again, so that the next kill hits it.
func (r *clientRun) restart() {
	r.t.Helper()
	if r.cluster != nil {
		r.cluster.Start(r.lost)
		r.cluster.AwaitStable()
		return
	}
	r.c.Close()
	r.p = node.NewServer(r.t, r.dir, r.args...)
	r.c = goredis.Full(r.p.Client())
}

// expectLine returns the client's next line, which must start with word.
func (r *clientRun) expectLine(word string) (rest string) {
	r.t.Helper()
	line, ok := <-r.d.said
	if !ok {
		r.t.Fatalf("the client ended before it said %s: %s\nlog of the server:\n%s", word, r.d.trouble(), r.p.Log())
	}
	rest, ok = strings.CutPrefix(line, word)
	if !ok {
		r.t.Fatalf("the client said %q instead of %s", line, word)
	}
	return strings.TrimSpace(rest)
}

func (r *clientRun) answer(word string) {
	r.t.Helper()
	if _, err := fmt.Fprintln(r.d.answers, word); err != nil {
		r.t.Fatalf("the client does not listen: %v; %s", err, r.d.trouble())
	}
}

func (r *clientRun) play() {
	r.t.Helper()
	r.adds(firstAdds)
	r.answer("STOP")
	r.expectLine("BLOCKING")
	r.blocked()
	r.wake("one")
	r.expectLine("LISTENING")
	r.publish("one")
	r.addsUnderKills()
	r.expectLine("BLOCKING")
	r.blocked()
	r.kill("wake")
	r.restart()
	r.blocked() // the client has reconnected automatically, and is blocked again
	r.wake("two")
	r.expectLine("LISTENING")
	r.publish("two")
	if err := json.Unmarshal([]byte(r.expectLine("RESULT")), &r.got); err != nil {
		r.t.Fatal(err)
	}
	r.end()
}

// end waits for the client to exit, and checks that it succeeded.
func (r *clientRun) end() {
	r.t.Helper()
	if line, more := <-r.d.said; more {
		r.t.Fatalf("the client said %q behind its last line", line)
	}
	if why := r.d.trouble(); why != "" {
		r.t.Errorf("the client ended with %s", why)
	}
}

// adds reads n client lines that report acknowledged entries. It does not answer the last one.
func (r *clientRun) adds(n int) {
	r.t.Helper()
	for i := range n {
		words := strings.Fields(r.expectLine("ADDED"))
		if len(words) != 2 || words[0] != fmt.Sprint(len(r.added)+1) {
			r.t.Fatalf("ADDED %v as number %d", words, len(r.added)+1)
		}
		r.added = append(r.added, [2]string(words))
		if i < n-1 {
			r.answer("MORE")
		}
	}
}

// addsUnderKills kills the server once before the client writes, and once while it writes.
func (r *clientRun) addsUnderKills() {
	r.t.Helper()
	r.adds(addsByKill)
	r.notePending()
	r.kill("jobs")
	r.answer("MORE")
	r.restart()
	r.adds(addsByKill)
	r.inDoubt[fmt.Sprint(len(r.added)+1)] = true
	r.answer("MORE")
	r.kill("jobs")
	r.restart()
	r.adds(addsByKill)
	r.answer("STOP")
}

func (r *clientRun) notePending() {
	r.t.Helper()
	rows, err := r.c.XPendingExt(r.t.Context(), &redis.XPendingExtArgs{Stream: "jobs", Group: "crew", Start: "-", End: "+", Count: 100}).Result()
	if err != nil {
		r.t.Fatal(err)
	}
	for _, row := range rows {
		r.pending = append(r.pending, row.ID)
	}
	first := r.added
	node.CheckResult(r.t, "pending before the kill", r.pending, nil, []string{first[2][1], first[3][1], first[6][1], first[7][1]})
}

func (r *clientRun) wake(text string) {
	r.t.Helper()
	node.MustDo(r.t, r.c, "XADD", "wake", "*", "n", text)
}

// publish publishes on the node where the client subscribed, because PUBLISH may count only that node's subscribers.
func (r *clientRun) publish(text string) {
	r.t.Helper()
	var clients []*redis.Client
	for _, p := range r.servers() {
		clients = append(clients, goredis.Full(p.Client()))
	}
	at := -1
	waittest.Until(r.t, "one client has subscribed", func() bool {
		at = slices.IndexFunc(clients, func(c *redis.Client) bool { return c.PubSubNumSub(r.t.Context(), "news").Val()["news"] == 1 })
		return at >= 0
	})
	if n := node.MustDo(r.t, clients[at], "PUBLISH", "news", text); n != int64(1) {
		r.t.Errorf("%v received what was published", n)
	}
}
