package redisimport

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
)

// A fence makes a Redis reject all writes with NOREPLICAS while it still serves reads. Fencing adds a million to
// min-replicas-to-write, so that the old value can be computed from the new one. It adds two million if min-replicas-max-lag was 0,
// which disables the check and must also be restored.
//
// Replicas are fenced too. The setting has no effect on a replica, but applies once a failover promotes the replica.
const (
	fenceReplicas = 1_000_000
	fenceLag      = "10" // seconds
)

// writeQuorum holds min-replicas-to-write and min-replicas-max-lag, the settings with which the import makes a Redis reject writes.
// Their names were different before Redis 5.
type writeQuorum struct {
	replicasName, lagName string
	replicas              int
	lag                   string
}

func (q writeQuorum) fenced() bool { return q.replicas >= fenceReplicas && q.lag != "0" }

func (c *client) writeQuorum(ctx context.Context) (q writeQuorum, err error) {
	var replicas string
	q.replicasName, replicas, err = c.setting(ctx, "min-*-to-write")
	if err != nil {
		return q, err
	}
	q.lagName, q.lag, err = c.setting(ctx, "min-*-max-lag")
	if err != nil {
		return q, err
	}
	q.replicas, err = strconv.Atoi(replicas)
	return q, err
}

func (c *client) setting(ctx context.Context, pattern string) (name, value string, err error) {
	get := redis.NewMapStringStringCmd(ctx, "CONFIG", "GET", pattern)
	c.process(ctx, get)
	found, err := get.Result()
	if err != nil {
		return "", "", err
	}
	if len(found) == 0 {
		return "", "", errors.New("the server has no setting " + pattern + ", so it does not support live migration")
	}
	name = slices.Sorted(maps.Keys(found))[0] // any others are aliases
	return name, found[name], nil
}

func (c *client) set(ctx context.Context, name string, value any) error {
	return c.do(ctx, "CONFIG", "SET", name, value).Err()
}

// checkFence returns an error if the server does not permit the CONFIG commands with which the import stops writes. It changes
// nothing.
func (c *client) checkFence(ctx context.Context) error {
	q, err := c.writeQuorum(ctx)
	if err == nil {
		err = c.set(ctx, q.replicasName, q.replicas)
	}
	if redisconn.IsReply(err) {
		return fmt.Errorf("the cutover needs CONFIG GET and CONFIG SET to stop writes: %w; allow them, or import a dump.rdb", err)
	}
	return err
}

// pauseScripts sends CLIENT PAUSE or CLIENT UNPAUSE, as given in args, if the Redis is older than version 7: there, scripts can write
// despite min-replicas-to-write. Redis before 6.2 can't pause only writes, and its error reply is ignored.
func (c *client) pauseScripts(ctx context.Context, args ...any) error {
	about, err := infoOf(c.do(ctx, "INFO", "server"))
	major, _, _ := strings.Cut(about["redis_version"], ".")
	if n, _ := strconv.Atoi(major); err != nil || n >= 7 {
		return err
	}
	err = c.do(ctx, append(call{"CLIENT"}, args...)...).Err()
	if hasCode(err, errcode.Err) {
		return nil
	}
	return err
}

// fence makes the server reject writes. Unless the server is already fenced, the callback changing is called before any setting is
// modified.
func (c *client) fence(ctx context.Context, changing func()) error {
	q, err := c.writeQuorum(ctx)
	if err != nil {
		return err
	}
	if !q.fenced() {
		changing()
		replicas := q.replicas%fenceReplicas + fenceReplicas
		if q.lag == "0" {
			replicas += fenceReplicas
		}
		err = c.set(ctx, q.replicasName, replicas)
	}
	if err == nil && q.lag == "0" {
		err = c.set(ctx, q.lagName, fenceLag)
	}
	if err != nil {
		return err
	}
	const forever = 10 * 365 * 24 * time.Hour
	return c.pauseScripts(ctx, "PAUSE", forever.Milliseconds(), "WRITE")
}

// unfence makes the server accept writes again.
func (c *client) unfence(ctx context.Context) error {
	q, err := c.writeQuorum(ctx)
	if err == nil && q.replicas >= 2*fenceReplicas {
		err = c.set(ctx, q.lagName, 0)
	}
	if err == nil && q.replicas >= fenceReplicas {
		err = errors.Join(c.set(ctx, q.replicasName, q.replicas%fenceReplicas), c.rewriteUnderSentinel(ctx))
	}
	return errors.Join(err, c.pauseScripts(ctx, "UNPAUSE"))
}

// rewriteUnderSentinel runs CONFIG REWRITE on a server that a Sentinel monitors. A failover also runs CONFIG REWRITE, and may have
// saved the settings that block writes to the configuration file.
func (c *client) rewriteUnderSentinel(ctx context.Context) error {
	if !c.isMonitored(ctx) {
		return nil
	}
	err := c.do(ctx, "CONFIG", "REWRITE").Err()
	if err != nil && !errcode.Is(err, errcode.NoConfigFile) {
		return fmt.Errorf("the server accepts writes again, but its configuration file may still set min-replicas-to-write to a million: %w", err)
	}
	return nil
}

// Format strings for the warning about a replica. The arguments are its address and the error.
const (
	notFenced   = "Cannot fence replica %s (%v). Stop it before you stop its master."
	stillFenced = "Replica %s may still be fenced (%v). Run --undo-fence again when it is reachable."
)

// eachServer calls f for each replica of a master, and then for the master. If f fails for a replica, eachServer returns a warning in
// the given format. While writes are being stopped, the failure is an error instead if the replica is connected and can be promoted
// automatically.
func (m *master) eachServer(ctx context.Context, warning string, f func(*client) error) (warnings []string, err error) {
	err = m.with(func(c *client) error {
		replication, err := infoOf(c.do(ctx, "INFO", "replication"))
		if err != nil {
			return err
		}
		m.recordReplicas(replication)
		connected := replication.connectedReplicas()
		for _, addr := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(m.seen, m.replicas)))) {
			err := m.source.withReplica(ctx, addr, replication, f)
			switch {
			case err == nil:
			case warning == notFenced && errors.Is(err, errPromoted):
				return fmt.Errorf("its replica %s %w", addr, err)
			case warning == notFenced && slices.Contains(connected, addr) && slices.Contains(m.replicas, addr):
				return fmt.Errorf("cannot fence its replica %s, which would accept writes after a failover: %w", addr, err)
			default:
				warnings = append(warnings, fmt.Sprintf(warning, addr, err))
			}
		}
		return f(c)
	})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", m, err)
	}
	return warnings, nil
}

// withReplica calls f for the server at addr, after checking that the server replicates from the master whose INFO replication is
// ofMaster. The address that a master reports can lead to an unrelated server, which must not be reconfigured.
func (s *Source) withReplica(ctx context.Context, addr string, ofMaster info, f func(*client) error) error {
	if strings.HasSuffix(addr, ":0") { // port 0 indicates a tool that acts as a replica, such as this import
		return nil
	}
	timeout := 2 * time.Second
	if slices.Contains(ofMaster.connectedReplicas(), addr) {
		timeout = 20 * time.Second // it may be busy with a slow command, and giving up on it can fail the import
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return s.at(addr).with(func(c *client) error {
		replication, err := infoOf(c.do(ctx, "INFO", "replication"))
		if err != nil {
			return err
		}
		switch id := replication["master_replid"]; {
		case id == ofMaster["master_replid"], replication["master_link_status"] == "down":
		case id == ofMaster["master_replid2"]: // includes the former master, until the failover has reconfigured it
		case replication["master_replid2"] == ofMaster["master_replid"]:
			return errPromoted
		default:
			return errors.New("the server at that address is not a replica of this master")
		}
		return f(c)
	})
}

// errPromoted is returned for a replica that has been promoted. During a failover both it and its master accept writes.
var errPromoted = errors.New("was promoted and accepts writes that the import does not see: import from the server that clients write to")

// fences lists the Redis servers that the import has configured to reject writes.
type fences []server

// fence makes all masters and their replicas reject writes, and returns warnings about replicas that it could not configure.
func (f *fences) fence(ctx context.Context, t *topology) (warnings []string, err error) {
	for _, m := range t.masters {
		more, err := m.eachServer(ctx, notFenced, func(c *client) error {
			return c.fence(ctx, func() { *f = append(*f, c.server) })
		})
		if err != nil {
			return nil, fmt.Errorf("stop writes on %w", err)
		}
		warnings = append(warnings, more...)
	}
	return warnings, nil
}

// lift makes the servers accept writes again, even if ctx is done.
func (f fences) lift(ctx context.Context) (err error) {
	for _, s := range slices.Backward(f) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
		if failed := s.with(func(c *client) error { return c.unfence(ctx) }); failed != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", s, failed))
		}
		cancel()
	}
	return err
}

// Unfence makes all servers of a source accept writes again, and returns warnings.
func (s *Source) Unfence(ctx context.Context) (warnings []string, err error) {
	t, err := s.discover(ctx)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.Name, err)
	}
	if t.deployment == standalone {
		t.masters = append(t.masters, s.masterOfSeed(ctx)...)
	}
	for _, m := range t.masters {
		more, failed := m.eachServer(ctx, stillFenced, func(c *client) error { return c.unfence(ctx) })
		err = errors.Join(err, failed)
		warnings = append(warnings, more...)
	}
	return warnings, err
}

// masterOfSeed returns the master of the server at the source's address, if a failover has made that server a replica.
func (s *Source) masterOfSeed(ctx context.Context) (masters []*master) {
	_ = s.seed().with(func(c *client) error { // the caller queries the same server next, and reports the error
		replication, err := infoOf(c.do(ctx, "INFO", "replication"))
		if replication["role"] == "slave" {
			masters = []*master{{server: s.at(replication.masterAddr())}}
		}
		return err
	})
	return masters
}
