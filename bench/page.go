//go:build linux

package main

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"text/tabwriter"
	"time"
)

const howToRead = `Each value is the median of several rounds, followed by their range. The servers take turns on the same machine and disk, and each row
shows the better peer. A ratio above 1 favors Millrace. It compares the medians, and is followed by the lowest and highest ratio of a round.
Ratios are rounded down. If their range includes 1, the difference may be noise.
`

const method = `- **Equal durability.** Unless a row says otherwise, each server syncs a write to disk before it replies: Redis and Valkey with
  ` + "`appendfsync always`, JetStream with `sync_interval: always`" + `. All other settings are the defaults. Without fsync, the peers are faster than shown here.
- **Clients** run on the same machine, with 50 connections unless a row names consumers. Entries have 100 bytes unless a row gives a size. Every
  reply is read, and the stored data is checked after each round.
- **Compare within a row.** The disk's sync latency drifts during a run. Only the first three rows for a pipeline of 16 share their rounds;
  where the ranges with and without TLS overlap, its cost is below the noise.
- **Transactions** in a pipeline use one connection. A unit is the commands of the row, and XADD with HSET for TxPipeline.
- **Latency** is measured from each entry's scheduled send time, so it has no coordinated omission.
- **Memory** is the growth of the process, five seconds after the load, in one round. Under load, Millrace's uncollected garbage can double it or add 32 MB.
- **The stream of 1 GiB** has random entries of 1 KiB, added at full speed. JetStream does not sync them.
- **Restart time** is measured after writing random values at full speed, with 5 million entries in three rounds.
  Millrace loads its newest snapshot and replays the log after it.
- **Three nodes** share this machine's cores and disk.
- **The work queue** is a group with ACKWAIT in Millrace, and a quorum queue with persistent messages and publisher confirms in RabbitMQ. Clients connect
  to the leader. A producer waits for confirmation after every 100 messages; a consumer holds up to 100 and acknowledges them together.
  RabbitMQ deletes acknowledged messages; Millrace keeps them in the stream.
`

const further = "\n[Further measurements](../bench/README.md) cover long pipelines, client libraries, partitions, faults and more.\n"

// printReport prints the user-facing report, formatted for a terminal.
func (b *bench) printReport(to io.Writer, results []*result) error {
	w := tabwriter.NewWriter(to, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "\n%s\n\n%s", b.machine(), howToRead)
	for _, t := range topics() {
		fmt.Fprintf(w, "\t\t\t\t\n%s\tunit\tMillrace\tbest peer\tratio\n", t.title)
		for _, f := range t.findings(results) {
			fmt.Fprintf(w, "  %s\t%s\t%s\t%s\t%s\n", f.What, f.Unit, f.Ours, f.Theirs, f.ratio())
		}
	}
	return w.Flush()
}

// writePage writes the user-facing report to benchmarks.md in dir, together with a chart.
func (b *bench) writePage(dir string, results []*result) error {
	var w bytes.Buffer
	fmt.Fprintf(&w, "# Benchmarks\n\n%s\n\n%s\n![The ratios of the tables below](benchmarks.svg)\n", b.machine(), howToRead)
	var all []finding
	for _, t := range topics() {
		fmt.Fprintf(&w, "\n## %s\n\n| | unit | Millrace | best peer | ratio |\n|---|---|---|---|---|\n", t.title)
		for _, f := range t.findings(results) {
			fmt.Fprintf(&w, "| %s | %s | %s | %s | %s |\n", f.What, f.Unit, f.Ours, f.Theirs, f.ratio())
			f.What = t.title + ": " + f.What
			all = append(all, f)
		}
	}
	fmt.Fprintf(&w, "\n## Method\n\n%s\n`go run ./bench` repeats the run on your machine, against the `redis-server`, `valkey-server`, `nats-server` (2.12 or "+
		"later) and\n`rabbitmq-server` (4 or later) in `PATH`. The tables above are from %s, with `-rounds %d -write docs`.\n", method, time.Now().UTC().Format(time.DateOnly), b.rounds)
	w.WriteString(further)
	if err := writePlot(filepath.Join(dir, "benchmarks.svg"), all); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "benchmarks.md"), w.Bytes(), 0o644)
}

// machine describes the hardware and the versions of the baseline servers.
func (b *bench) machine() string {
	text := fmt.Sprintf("The benchmarks ran on %d CPU cores (%s)", runtime.NumCPU(), cpuModel())
	var peers []string
	if b.redis != "" {
		peers = append(peers, "Redis "+version(b.redis))
	}
	if b.valkey != "" {
		peers = append(peers, "Valkey "+version(b.valkey))
	}
	if b.nats != "" {
		peers = append(peers, "NATS JetStream "+version(b.nats))
	}
	if b.rabbitmq != "" {
		peers = append(peers, "RabbitMQ "+rabbitVersion(b.rabbitmq))
	}
	if len(peers) > 0 {
		text += ". Baseline servers: " + strings.Join(peers, ", ")
	}
	return text + "."
}

// version returns the version of a server binary.
func version(program string) string {
	out, _ := exec.Command(program, "--version").Output() // on error the report omits the version
	return string(regexp.MustCompile(`\d+\.\d+\.\d+`).Find(out))
}

func cpuModel() string {
	info, err := os.ReadFile("/proc/cpuinfo")
	if err != nil {
		return "unknown"
	}
	for line := range strings.Lines(string(info)) {
		if name, value, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(name) == "model name" {
			return strings.NewReplacer("(R)", "", "(TM)", "", " Processor", "", " @", ",").Replace(strings.TrimSpace(value))
		}
	}
	return runtime.GOARCH
}
