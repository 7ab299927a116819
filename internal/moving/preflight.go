package moving

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
)

// probeKey is a key for commands that only test whether the server allows them.
const probeKey = "millrace-import-probe"

// preflight checks, before anything is written, that every master can be followed, compared and fenced. It returns warnings.
func (t *topology) preflight(ctx context.Context, limits Limits) (warnings []string, err error) {
	for _, m := range t.masters {
		err := m.with(func(c *client) error {
			if err := m.preflight(ctx, c, limits); err != nil {
				return err
			}
			_, behind := usersOf(ctx, c)
			for line := range strings.Lines(behind.String()) {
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
	reads := []call{{"SCAN", "0", "COUNT", 1}, {"TYPE", probeKey}, {"PTTL", probeKey}, {"DUMP", probeKey}}
	replies, err := c.batch(ctx, 0, reads)
	for i, reply := range replies {
		if isUnavailable(reply) {
			return fmt.Errorf("the comparison needs %s: %w; allow it, or import a dump.rdb", reads[i][0], reply.(error))
		}
	}
	return err
}

// isUnavailable reports whether a reply says that the server lacks the command, or that the user may not run it on any key.
func isUnavailable(reply any) bool {
	return hasCode(reply, "ERR unknown command", "ERR Unknown") || hasCode(reply, "NOPERM") && strings.Contains(reply.(error).Error(), "to run")
}

// Examine runs the checks of an import without writing anything, and returns the content of the source and the names of its masters.
// It receives a snapshot from each master, as a replica that then disconnects. watch wraps each snapshot.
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
	return e.Content, names, err
}
