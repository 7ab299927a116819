package redisimport

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/internal/errcode"
)

// probeKey is a key for commands that only test whether the server allows them.
const probeKey = "millrace-import-probe"

// preflight checks, before anything is written, that the import can replicate from every master, read its keys, and stop its writes.
// It returns warnings.
func (t *topology) preflight(ctx context.Context, limits Limits) (warnings []string, err error) {
	for _, m := range t.masters {
		err := m.with(func(c *client) error {
			if err := m.preflight(ctx, c, limits); err != nil {
				return err
			}
			_, skipped := usersOf(ctx, c)
			for line := range strings.Lines(skipped.String()) {
				warnings = append(warnings, "Not imported: "+strings.TrimSpace(line))
			}
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("%s: %w", m, err)
		}
		unreachable, err := m.eachServer(ctx, notFenced, func(c *client) error { return c.checkFence(ctx) })
		if err != nil {
			return nil, err
		}
		warnings = append(warnings, unreachable...)
	}
	slices.Sort(warnings)
	return slices.Compact(warnings), nil
}

func (m *master) preflight(ctx context.Context, c *client, limits Limits) error {
	if err := m.confirm(ctx, c); err != nil {
		return err
	}
	keyspace, err := infoOf(c.do(ctx, "INFO", "keyspace"))
	if err != nil {
		return err
	}
	for database := range keyspace.databases() {
		if err := limits.checkDatabase(database); err != nil {
			return err
		}
	}
	return c.checkReads(ctx, keyspace.databases())
}

// checkReads returns an error unless the user may run the comparison's read commands on every key.
func (c *client) checkReads(ctx context.Context, databases map[int]keyCounts) error {
	const k, ofAllVersions = probeKey, 4
	reads := []call{
		{"TYPE", k}, {"SCAN", "0", "COUNT", 1}, {"PTTL", k}, {"DUMP", k}, {"STRLEN", k}, {"GETRANGE", k, 0, 0}, {"LLEN", k}, {"LRANGE", k, 0, 0},
		{"HLEN", k}, {"HSCAN", k, 0}, {"HMGET", k, k}, {"SCARD", k}, {"SSCAN", k, 0}, {"SISMEMBER", k, k}, {"ZCARD", k}, {"ZSCAN", k, 0}, {"ZSCORE", k, k},
		{"ZRANGE", k, 0, 0}, {"XLEN", k}, {"XRANGE", k, 0, 0}, {"XPENDING", k, k}, {"XINFO", "STREAM", k}, {"XINFO", "GROUPS", k}, {"XINFO", "CONSUMERS", k, k},
	}
	replies, err := c.batch(ctx, 0, reads)
	if err != nil {
		return err
	}
	for i, reply := range replies {
		if isUnavailable(reply) && (i < ofAllVersions || hasCode(reply, errcode.NoPerm)) {
			return fmt.Errorf("verification needs %s: %w; allow it, or import a dump.rdb", reads[i][0], reply.(error))
		}
	}
	if !hasCode(replies[0], errcode.NoPerm) {
		return nil
	}
	return c.scan(ctx, databases, func(database int, names []string) error { // the user's key patterns may still cover all keys
		types, err := c.batch(ctx, database, forEachName(names, "TYPE"))
		if i := slices.IndexFunc(types, func(reply any) bool { return hasCode(reply, errcode.NoPerm) }); i >= 0 {
			return fmt.Errorf("verification must read every key, but the user has no permission to read %.200q: add the ACL rule ~*", names[i])
		}
		return err
	})
}

// isUnavailable reports whether a reply means that the server lacks the command, or that the user may not run it at all.
func isUnavailable(reply any) bool {
	return hasCode(reply, errcode.UnknownCommand, errcode.UnknownInRedis6, errcode.DeniedCommand)
}

// Examine runs the checks of an import without writing anything, and returns the content of the source and the names of its masters.
// It connects to each master as a replica, receives a snapshot, and disconnects. watch wraps each snapshot.
func (s *Source) Examine(ctx context.Context, limits Limits, watch func(io.ReadCloser) io.ReadCloser) (*Content, []string, error) {
	t, err := s.discover(ctx)
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", s.Name, err)
	}
	warnings, err := t.preflight(ctx, limits)
	if err != nil {
		return nil, nil, err
	}
	var parts []Part
	var names []string
	for _, m := range t.masters {
		names = append(names, m.String())
		parts = append(parts, Part{m.String(), func() (io.ReadCloser, error) {
			r := &replica{master: m.server, to: newSpool(), snapshotOnly: true}
			go r.run(ctx)
			return watch(r.to), nil
		}})
	}
	e, err := examine(ctx, parts, all, limits)
	if err == nil {
		err = e.reserved
	}
	e.Warnings = slices.Compact(slices.Sorted(slices.Values(append(warnings, e.Warnings...))))
	e.Sentinels = t.monitoring
	return e.Content, names, err
}
