package main

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/inprocess"
	"github.com/millrace-io/millrace/server/assembly"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/storage/vfs"
)

func TestSyncClockNeedsConfirmation(t *testing.T) {
	var ahead atomic.Int64
	c := config.Default()
	c.Dir, c.Addr, c.HTTPAddr, c.LogSegmentBytes = "/data", "127.0.0.1:0", "", 256<<10
	o := assembly.Outside{FS: vfs.NewMem(), Wall: func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }}
	node := inprocess.Start(t, inprocess.Open(func(ctx context.Context) (inprocess.Node, error) {
		return assembly.Open(ctx, o, c, slog.New(slog.DiscardHandler))
	})).AwaitReady(t)
	ahead.Store(int64(72 * time.Hour))
	for _, step := range []struct {
		flags, want string
		fails       bool
	}{
		{"", "MAXAGE ends in the skipped period: pass --yes", true},
		{"--yes", "partition 0 is 3 days behind the system time", false},
		{"", "already have the system time", false},
	} {
		var out bytes.Buffer
		code := run(strings.Fields("cluster sync-clock --addr "+node.Addr+" "+step.flags), commandSet{}, &out, &out)
		if (code != 0) != step.fails || !strings.Contains(out.String(), step.want) {
			t.Errorf("%+v: exit code %d, %s", step, code, &out)
		}
	}
}
