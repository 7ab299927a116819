package millrace

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/messaging"
)

// capabilities lists the optional server commands that this package can use.
type capabilities struct {
	millrace    bool // the XQ commands, and XADD ... NOEVICT
	idempotent  bool // XADD ... IDMP
	claims      bool // XREADGROUP ... CLAIM
	nacks       bool // XNACK
	maxCount    bool // XREADGROUP ... MAXCOUNT and MAXSIZE
	maxIDMPSize int  // the maximum for IDMP-MAXSIZE
}

// capabilities returns the server's capabilities, based on its version. The cached result is dropped after each failure, because the
// next connection may reach a different server.
func (b *Broker) capabilities(ctx context.Context) (*capabilities, error) {
	b.mu.Lock()
	known := b.server
	b.mu.Unlock()
	if known != nil {
		return known, nil
	}
	server, err := b.identify(ctx)
	if err != nil {
		return nil, b.Failure(err)
	}
	has := server.capabilities()
	b.mu.Lock()
	b.server = has
	b.mu.Unlock()
	return has, nil
}

// checkLevel returns an error for a Millrace below minLevel, in calls that need no capabilities.
func (b *Broker) checkLevel(ctx context.Context) error {
	_, err := b.capabilities(ctx)
	return err
}

// minLevel is the lowest feature level that has all the commands that this package relies on.
const minLevel = feature.ScheduleOnce

// serverInfo is what a server reports about itself.
type serverInfo struct {
	millrace     bool // a node, and not its Sentinel port
	level        int
	redisVersion string
}

func (s serverInfo) tooOld() bool { return s.millrace && s.level < minLevel }

// identify returns a permanent error for a Millrace below minLevel.
func (b *Broker) identify(ctx context.Context) (serverInfo, error) {
	server, err := b.readInfo(ctx)
	if err != nil || !server.tooOld() {
		return server, err
	}
	// A starting node reports the level of the log entries that it has replayed so far, and rejects
	// PING with LOADING. So only a level that is read after a PING is final.
	if err := b.client.Ping(ctx).Err(); err != nil && !errcode.Is(err, errcode.NoPerm) {
		return server, err
	}
	if server, err = b.readInfo(ctx); err != nil || !server.tooOld() {
		return server, err
	}
	return server, messaging.Permanent(fmt.Errorf(
		"%w: the server is at feature level %d, but this library needs level %d: upgrade the server to %s or later, and run millrace cluster upgrade",
		errors.ErrUnsupported, server.level, minLevel, feature.VersionOf(minLevel)))
}

func (b *Broker) readInfo(ctx context.Context) (serverInfo, error) {
	text, err := b.client.Info(ctx, "server").Result()
	if errcode.Is(err, errcode.NoPerm) {
		return b.inferInfo(ctx)
	}
	fields := map[string]string{}
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		fields[name] = value
	}
	level, _ := strconv.Atoi(fields["millrace_level"])
	return serverInfo{
		millrace:     fields["millrace_version"] != "" && fields["redis_mode"] != "sentinel",
		level:        max(level, feature.First),
		redisVersion: fields["redis_version"],
	}, err
}

// inferInfo identifies the server for a user who may not run INFO, which is in @dangerous. HELLO needs
// no permission, and neither does the error for a known command without its arguments. The level stays
// unknown: below minLevel, the server rejects the commands that it lacks.
func (b *Broker) inferInfo(ctx context.Context) (serverInfo, error) {
	err := b.client.Do(ctx, "MILLRACE").Err() // every version has this command
	if errcode.Is(err, errcode.WrongArity) {
		return serverInfo{millrace: true, level: minLevel}, nil
	}
	if !errcode.Is(err, errcode.UnknownCommand) {
		return serverInfo{}, err
	}
	hello := redis.NewMapStringInterfaceCmd(ctx, "HELLO")
	err = b.client.Process(ctx, hello)
	return serverInfo{redisVersion: fmt.Sprint(hello.Val()["version"])}, err
}

func (s serverInfo) capabilities() *capabilities {
	if s.millrace {
		return &capabilities{millrace: true, idempotent: true, claims: true, nacks: true, maxCount: true, maxIDMPSize: 1_000_000}
	}
	var major, minor int
	_, _ = fmt.Sscanf(s.redisVersion, "%d.%d", &major, &minor) // an unknown version has no optional commands
	since := func(wantMajor, wantMinor int) bool {
		return major > wantMajor || major == wantMajor && minor >= wantMinor
	}
	return &capabilities{idempotent: since(8, 6), claims: since(8, 4), nacks: since(8, 8), maxCount: since(8, 10), maxIDMPSize: 10_000}
}

// optionProbe remembers that the server has rejected an option of a command. The option is tried
// again each minute, because the cluster may have been upgraded.
type optionProbe struct {
	retryAt atomic.Int64 // Unix seconds
}

func (p *optionProbe) isDue() bool { return time.Now().Unix() >= p.retryAt.Load() }

func (p *optionProbe) noteRejection() { p.retryAt.Store(time.Now().Add(time.Minute).Unix()) }

// lacksOption reports whether an error can mean that the server's version or feature level is too low.
func lacksOption(err error) bool { return errcode.Is(err, errcode.Syntax) || errcode.IsBelowLevel(err) }

// Failure marks err as permanent unless it is transient, and drops the cached capabilities and settings of the server.
func (b *Broker) Failure(err error) error {
	if err == nil {
		return nil
	}
	b.mu.Lock()
	b.server = nil
	b.transactionsChecked = time.Time{}
	// Configuring a sharded topic again would need all its partitions, so one that is down would stop the messages for the others.
	maps.DeleteFunc(b.configured, func(_ string, l layout) bool { return !l.sharded() })
	b.mu.Unlock()
	reply := redis.Error(nil)
	if !errors.As(err, &reply) || errors.Is(err, redis.Nil) {
		return err
	}
	rule := errcode.RuleOf(err)
	if rule.Reconnect {
		b.links.retire()
	}
	if rule.Retry != errcode.Never {
		return err
	}
	return messaging.Permanent(err)
}
