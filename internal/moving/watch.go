package moving

import (
	"cmp"
	"context"
	"errors"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/millrace-io/millrace/internal/front/overview"
)

// clientName is the name of the import's connections to the Redis.
const clientName = "millrace-import"

const (
	probeEvery = 250 * time.Millisecond // so how far the node is behind is known to a quarter of a second
	lookEvery  = 5 * time.Second        // CLIENT LIST takes a Redis with many clients some milliseconds
	// maxUnanswered is how long the Redis may not answer until nothing is known of it any more.
	maxUnanswered = 3 * time.Second

	maxPrograms = 20
	maxHosts    = 3
)

// watcher asks the Redis what a report tells of it. It has a connection of its own, so the switch never waits for it.
type watcher struct {
	follower  *Follower
	noClients bool // the Redis refuses CLIENT LIST

	mu       sync.Mutex // covers what follows
	answered time.Time
	version  string
	keys     int64 // -1: not known, as for clients
	clients  int
	programs []overview.OldProgram
}

// run asks until ctx ends.
func (w *watcher) run(ctx context.Context) {
	each := time.NewTicker(probeEvery)
	defer each.Stop()
	for {
		w.watch(ctx, each.C)
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Second):
		}
	}
}

// watch connects, and asks until that fails.
func (w *watcher) watch(ctx context.Context, tick <-chan time.Time) {
	ctx, end := context.WithCancel(ctx)
	defer end()
	old := *w.follower.old
	old.Dial = func(ctx context.Context) (net.Conn, error) {
		conn, err := w.follower.old.Dial(ctx)
		if err == nil {
			context.AfterFunc(ctx, func() { conn.Close() }) // also ends the wait for a Redis that hangs
		}
		return conn, err
	}
	a, err := old.connect(ctx)
	var looked time.Time
	for err == nil {
		if err = w.probe(a); err == nil && time.Since(looked) > lookEvery {
			looked, err = time.Now(), w.look(a)
		}
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
	}
}

// probe asks how far the history of the Redis is.
func (w *watcher) probe(a *asked) error {
	offset, err := a.offset()
	if err != nil {
		return err
	}
	now := time.Now()
	w.follower.probed(probe{now, offset})
	w.mu.Lock()
	defer w.mu.Unlock()
	w.answered = now
	return nil
}

// look asks for the version, the number of keys and the clients.
func (w *watcher) look(a *asked) error {
	server, err := a.info("server")
	if err != nil {
		return err
	}
	keyspace, err := redis.String(a.ask("INFO", "keyspace"))
	if err != nil {
		return err
	}
	clients, programs := -1, []overview.OldProgram(nil)
	if !w.noClients {
		list, err := redis.String(a.ask("CLIENT", "LIST"))
		if w.noClients = errors.As(err, new(redis.Error)); err == nil {
			clients, programs = programsOf(list)
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.version, w.keys, w.clients, w.programs = versionOf(server), 0, clients, programs
	for _, s := range databasesOf(keyspace) {
		w.keys += int64(s.keys)
	}
	return nil
}

// describe fills in what is known of the Redis. Without its answers nobody knows how far the node is behind.
func (w *watcher) describe(to *overview.MoveReport, now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	to.Version, to.KeysThere, to.Clients, to.Programs = cut(w.version, maxName), w.keys, w.clients, w.programs
	if to.Stage == overview.Following && now.Sub(w.answered) > maxUnanswered {
		to.Behind, to.InStep, to.Clients, to.Programs = -1, false, -1, nil
	}
}

// versionOf reads the section server of INFO. A Valkey also names a version of Redis.
func versionOf(server map[string]string) string {
	switch {
	case server["valkey_version"] != "":
		return "Valkey " + server["valkey_version"]
	case server["redis_version"] != "":
		return "Redis " + server["redis_version"]
	}
	return ""
}

// programsOf reads CLIENT LIST. It returns how many clients there are without replicas and the import, and the largest programs.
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
		if c["addr"] == "" || c["name"] == clientName || strings.Contains(c["flags"], "S") && !strings.Contains(c["flags"], "O") { // O: MONITOR
			continue
		}
		idle, _ := strconv.Atoi(c["idle"])
		of := source{program{c["name"], c["user"]}, c["addr"][:max(strings.LastIndexByte(c["addr"], ':'), 0)]}
		if _, known := at[of.program]; !known {
			at[of.program] = len(all)
			all = append(all, overview.OldProgram{Name: cut(of.name, maxName), User: cut(of.user, maxName), Idle: float64(idle)})
		}
		p := &all[at[of.program]]
		clients, p.Clients, p.Idle = clients+1, p.Clients+1, min(p.Idle, float64(idle))
		if !seen[of] {
			seen[of] = true
			if p.InAll++; p.InAll <= maxHosts {
				p.Hosts = append(p.Hosts, cut(of.host, maxName/2))
			}
		}
	}
	slices.SortStableFunc(all, func(a, b overview.OldProgram) int { return cmp.Compare(b.Clients, a.Clients) })
	return clients, all[:min(len(all), maxPrograms)]
}
