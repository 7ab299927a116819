package millrace

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/messaging"
)

// capabilities lists the optional server commands that this package can use.
type capabilities struct {
	queues      bool // the XQ commands
	rules       bool // delivery rules in XQ.SET
	shards      bool // XQ.TOPIC
	jobs        bool // the errors, progress and results of jobs
	keys        bool // UNIQUEBY and COMPACTBY
	idempotent  bool // XADD ... IDMP
	noEvict     bool // XADD ... NOEVICT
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
	info, err := b.client.Info(ctx, "server").Result()
	if errcode.Is(err, errcode.NoPerm) {
		info, err = b.inferInfo(ctx)
	}
	if err != nil {
		return nil, b.Failure(err)
	}
	a := capabilitiesOf(info)
	b.mu.Lock()
	b.server = a
	b.mu.Unlock()
	return a, nil
}

// inferInfo returns the fields of INFO for a user who may not run it: INFO is in @dangerous. HELLO needs
// no permission, and neither does the error for a known command without its arguments.
func (b *Broker) inferInfo(ctx context.Context) (string, error) {
	for _, newest := range []struct {
		command string
		level   int
	}{{"XQ.LATEST", 7}, {"XQ.JOB", 6}, {"XQ.TRIMMED", 5}, {"XQ.TOPIC", 4}, {"XQ.SET", 2}} {
		err := b.client.Do(ctx, newest.command).Err()
		if errcode.Is(err, errcode.WrongArity) {
			return fmt.Sprintf("millrace_version:\nmillrace_level:%d", newest.level), nil
		}
		if !errcode.Is(err, errcode.UnknownCommand) {
			return "", err
		}
	}
	hello := redis.NewMapStringInterfaceCmd(ctx, "HELLO")
	err := b.client.Process(ctx, hello)
	return fmt.Sprintf("redis_version:%v", hello.Val()["version"]), err
}

func capabilitiesOf(info string) *capabilities {
	var major, minor, level int
	millrace := false
	for line := range strings.Lines(info) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		switch name {
		case "redis_version":
			_, _ = fmt.Sscanf(value, "%d.%d", &major, &minor)
		case "millrace_version":
			millrace = true
		case "millrace_level":
			_, _ = fmt.Sscan(value, &level)
		}
	}
	if millrace {
		return &capabilities{
			queues: level >= feature.Queues, rules: level >= feature.Rules, shards: level >= feature.Topics, noEvict: level >= feature.RedriveLimits,
			jobs: level >= feature.JobRecords, keys: level >= feature.KeyedStreams,
			idempotent: true, claims: true, nacks: true, maxCount: level >= feature.MaxCount, maxIDMPSize: 1_000_000,
		}
	}
	since := func(wantMajor, wantMinor int) bool {
		return major > wantMajor || major == wantMajor && minor >= wantMinor
	}
	return &capabilities{idempotent: since(8, 6), claims: since(8, 4), nacks: since(8, 8), maxCount: since(8, 10), maxIDMPSize: 10_000}
}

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
