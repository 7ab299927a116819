package commands_test

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// redis.log writes each line to the server log once, and a script cannot fill the disk with log lines.
func TestScriptsWriteToTheLog(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	a := newApplier()
	var out bytes.Buffer
	a.machine = commands.NewMachine(a.table, 16, slog.New(slog.NewTextHandler(&out, nil)))
	a.machine.AtLevel(a.table.Level())
	written := func(script string, discarded bool) string {
		out.Reset()
		r := a.request("EVAL", script, "0")
		r.DiscardReply = discarded
		a.apply(r)
		return out.String()
	}

	const hostile = `redis.log(redis.LOG_WARNING, 'stock\nlevel=ERROR', 7, {}, 'left')`
	if got := written(hostile, false); !strings.Contains(got, `level=WARN msg="message from script" code=script-log text="stock\nlevel=ERROR 7 left" script=`) || strings.Count(got, "\n") != 1 {
		t.Errorf("a line: %s", got)
	}
	if got := written(hostile, true); got != "" {
		t.Errorf("on a node that was not asked: %s", got)
	}
	if got := written("redis.log(redis.LOG_DEBUG, 'x')", false); got != "" {
		t.Errorf("below the level of the node: %s", got)
	}
	if got := written("for i = 1, 1000 do redis.log(redis.LOG_DEBUG, 'x') end redis.log(redis.LOG_WARNING, 'seen')", false); !strings.Contains(got, "seen") {
		t.Errorf("after many lines below the level of the node: %q", got)
	}
	if got := written("redis.log(redis.LOG_NOTICE, 'before') error('x')", false); !strings.Contains(got, "before") {
		t.Errorf("of a script that fails: %s", got)
	}
	if got := written("for i = 1, 100000 do redis.log(redis.LOG_NOTICE, string.rep('x', 5000)) end", false); strings.Count(got, "\n") != 100 || len(got) > 120_000 {
		t.Errorf("%d lines, %d bytes", strings.Count(got, "\n"), len(got))
	}
}
