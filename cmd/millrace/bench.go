package main

import (
	"cmp"
	"time"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/cmd/millrace/loadtest"
	"github.com/millrace-io/millrace/internal/state/topic"
)

func newBench() *cobra.Command {
	c := newClientCommand("bench", "Load-test a server, and check that it loses nothing",
		"  millrace bench\n  millrace bench --rate 5000 --duration 1m")
	c.Long = "Run producers and consumers against any server that has Redis Streams, then\n" +
		"check every acknowledged entry. Kill a node during the run to test a failover.\n" +
		"The entries stay in a new stream millrace-bench:* until the end, when it is\n" +
		"deleted. The exit code is 1 if any was lost, duplicated, reordered or skipped."
	o := loadtest.Options{Producers: 8, Consumers: 4, Pipeline: 16, Size: 100, Duration: 10 * time.Second}
	flags := c.own.Flags
	flags.Var(lengthFlag(&o.Duration), "duration", "produce for this `duration`")
	flags.Var(perSecondFlag(&o.Rate, 100_000_000), "rate", "entries per second (default: full speed)")
	flags.Var(numberFlag(&o.Producers, 1, 1000), "producers", "connections that add entries")
	flags.Var(numberFlag(&o.Consumers, 0, 1000), "consumers", "connections that read and acknowledge them")
	flags.Var(numberFlag(&o.Pipeline, 1, 1000), "pipeline", "entries that a producer sends together")
	flags.Var(numberFlag(&o.Size, loadtest.MinSize, 1<<20), "size", "bytes per entry")
	flags.Var(numberFlag(&o.Shards, 1, topic.MaxShards), "shards", "use a topic with this many shards")
	output := c.addJSON(loadtest.Report{})
	return c.runs(func([]string) error {
		return c.connected(func(s *client.Session) error {
			defer untilInterrupt(c.Command)()
			p := newProgress(c.ErrOrStderr(), 0)
			o.Progress = func(text string) { p.show(func() string { return text }) }
			report, err := loadtest.Run(c.Context(), s, o)
			p.end()
			if report == nil {
				return err
			}
			return cmp.Or(err, output.write(c.OutOrStdout(), report, report.String()))
		})
	})
}
