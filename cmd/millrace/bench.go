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
		"deleted.\n\n" +
		"The report shows rates, latencies and the server's fsync mode. With --rate,\n" +
		"latency counts from the time at which an entry should have been sent, so a\n" +
		"server stall counts against every entry that it delays.\n\n" +
		"The exit code is 1 if any entry was:\n" +
		"  lost         acknowledged by the server, but missing or damaged\n" +
		"  duplicated   stored twice\n" +
		"  reordered    stored after a later entry of the same producer\n" +
		"  undelivered  stored, but received by no consumer\n\n" +
		"These counts do not fail the command:\n" +
		"  unconfirmed  the producer received no acknowledgment, and did not resend\n" +
		"  redelivered  consumers received the entry twice"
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
