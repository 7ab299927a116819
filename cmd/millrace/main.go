package main

import (
	"context"
	"log/slog"
	"os"
	"sync"

	"github.com/redis/go-redis/v9/logging"

	"github.com/millrace-io/millrace/server"
	"github.com/millrace-io/millrace/server/assembly"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/host/memory"
	"github.com/millrace-io/millrace/storage/vfs"
)

func main() {
	logging.Disable() // go-redis would print errors that it also returns
	set := commandSet{Serve: serveDedicated, Check: offline.Examine, DumpLog: offline.DumpLog}
	os.Exit(run(argumentsOf(os.Args), set, os.Stdout, os.Stderr))
}

// serveDedicated runs a node that has the process to itself, and may therefore tune the garbage collector.
func serveDedicated(ctx context.Context, c *config.Config, logger *slog.Logger, ready func(addr string)) error {
	var pacing sync.WaitGroup
	defer pacing.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	pacing.Go(func() { memory.Pace(ctx) })
	return assembly.Run(ctx, server.Outside(vfs.OS()), c, logger, ready)
}
