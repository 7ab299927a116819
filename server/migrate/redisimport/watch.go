package redisimport

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/server/observe/overview"
)

const (
	probeEvery = 250 * time.Millisecond // the resolution of the reported lag
	statsEvery = 5 * time.Second        // CLIENT LIST takes milliseconds on a Redis with many clients
	// maxUnanswered is how long the Redis may be unresponsive before its state is reported as unknown.
	maxUnanswered = 3 * time.Second

	maxPrograms = 20
	maxHosts    = 3
)

// watcher polls the Redis for the statistics in the progress report. It has its own connections, so the switchover never waits for it.
type watcher struct {
	follower  *Follower
	noClients bool // the Redis rejects CLIENT LIST

	mu       sync.Mutex // guards the fields below
	answered time.Time
	version  string
	keys     int64 // -1 if unknown; likewise clients
	clients  int
	programs []overview.OldProgram
}

// run polls until ctx is done.
func (w *watcher) run(ctx context.Context) {
	each := time.NewTicker(probeEvery)
	defer each.Stop()
	for ctx.Err() == nil {
		w.watch(ctx, each.C)
		syncx.Sleep(ctx, probeEvery)
	}
}

// watch polls the masters of the current attempt, until a poll fails or another attempt begins.
func (w *watcher) watch(ctx context.Context, tick <-chan time.Time) {
	a := w.follower.current()
	if a == nil {
		return
	}
	var masters []*client
	for _, m := range a.topology.masters {
		c := &client{server: m.server}
		defer c.close()
		masters = append(masters, c)
	}
	var lastStats time.Time
	for w.follower.current() == a && w.probe(ctx, a, masters) == nil {
		if time.Since(lastStats) > statsEvery {
			lastStats = time.Now()
			if w.pollStats(ctx, masters) != nil {
				return
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
	}
}

// probe reads the replication offsets.
func (w *watcher) probe(ctx context.Context, a *attempt, masters []*client) error {
	sum := int64(0)
	for _, c := range masters {
		replication, err := infoOf(c.do(ctx, "INFO", "replication"))
		if err != nil {
			return err
		}
		offset, err := replication.replicationOffset()
		if err != nil {
			return err
		}
		sum += offset
	}
	now := time.Now()
	w.follower.addProbe(a, probe{now, sum})
	w.mu.Lock()
	defer w.mu.Unlock()
	w.answered = now
	return nil
}

// pollStats reads the version, the number of keys and the clients.
func (w *watcher) pollStats(ctx context.Context, masters []*client) error {
	var version, clients string
	var keys int64
	for _, c := range masters {
		state, err := infoOf(c.do(ctx, "INFO"))
		if err != nil {
			return err
		}
		version = versionOf(state)
		for _, counts := range state.databases() {
			keys += int64(counts.keys)
		}
		if !w.noClients {
			list, err := c.do(ctx, "CLIENT", "LIST").Text()
			w.noClients = redisconn.IsReply(err)
			clients += list
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.version, w.keys, w.clients, w.programs = version, keys, -1, nil
	if !w.noClients {
		w.clients, w.programs = programsOf(clients)
	}
	return nil
}

// describe fills in the statistics of the Redis. While the Redis is unresponsive, the lag is unknown.
func (w *watcher) describe(to *overview.ImportReport, now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	to.Version, to.KeysThere, to.Clients, to.Programs = truncate(w.version, maxName), w.keys, w.clients, w.programs
	if to.Stage == overview.Following && now.Sub(w.answered) > maxUnanswered {
		to.Behind, to.InStep, to.Clients, to.Programs = -1, false, -1, nil
	}
}

// versionOf returns the version in the server section of INFO. Valkey also reports a Redis version, so it is checked first.
func versionOf(server map[string]string) string {
	switch {
	case server["valkey_version"] != "":
		return "Valkey " + server["valkey_version"]
	case server["redis_version"] != "":
		return "Redis " + server["redis_version"]
	}
	return ""
}

// programsOf parses CLIENT LIST. It returns the number of clients, excluding replicas and the import, and the programs with the most
// clients.
func programsOf(list string) (clients int, all []overview.OldProgram) {
	type program struct{ name, user string }
	type source struct {
		program
		host string
	}
	at, seen := map[program]int{}, map[source]bool{}
	for line := range strings.Lines(list) {
		c := map[string]string{}
		for _, fact := range strings.Fields(line) {
			name, value, _ := strings.Cut(fact, "=")
			c[name] = value
		}
		if c["addr"] == "" || c["name"] == clientName || strings.Contains(c["flags"], "S") && !strings.Contains(c["flags"], "O") { // skip the import and replicas (flag S); a MONITOR client has both S and O
			continue
		}
		idle, _ := strconv.Atoi(c["idle"])
		of := source{program{c["name"], c["user"]}, c["addr"][:max(strings.LastIndexByte(c["addr"], ':'), 0)]}
		if _, known := at[of.program]; !known {
			at[of.program] = len(all)
			all = append(all, overview.OldProgram{Name: truncate(of.name, maxName), User: truncate(of.user, maxName), Idle: float64(idle)})
		}
		p := &all[at[of.program]]
		clients, p.Clients, p.Idle = clients+1, p.Clients+1, min(p.Idle, float64(idle))
		if !seen[of] {
			seen[of] = true
			p.InAll++
			if p.InAll <= maxHosts {
				p.Hosts = append(p.Hosts, truncate(of.host, maxName/2))
			}
		}
	}
	slices.SortStableFunc(all, func(a, b overview.OldProgram) int { return cmp.Compare(b.Clients, a.Clients) })
	return clients, all[:min(len(all), maxPrograms)]
}
