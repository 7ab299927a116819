package sim

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/workload"
)

// Without faults, deep pipelines keep their guarantees and get no errors.
func TestDeepPipelines(t *testing.T) {
	eachSeed(t, 1, func(t *testing.T, seed uint64) {
		simulateWith(t, seed, func(w *world) []string {
			defer w.end()
			w.parts = 3
			return steps(w.form, w.unevenLinks,
				func() error { return w.withPipelines(sleep(15 * time.Second)) },
				w.checkPipelines,
				func() error { return w.load.PipelineError() })
		})
	})
}

// After EXEC or a command that may block, a command for another partition waits for its reply.
func TestOtherPartitionWaitsForExecAndBlockingCommands(t *testing.T) {
	const transaction = "MULTI; RPUSH {a}done x; EXEC"
	inCluster(t, threePartitions, func(w *world) []func() error {
		return []func() error{
			w.leadOnePartitionEach,
			w.unevenLinks,
			w.isNotOvertaken(transaction, 1),
			w.isNotOvertaken(transaction+"; "+transaction, 3),
			w.isNotOvertaken("RPUSH {a}list x; BLMOVE {a}list {a}done LEFT RIGHT 0", 4),
			w.isNotOvertaken(transaction+"; RPUSH {a}list x; BLMOVE {a}list {a}done LEFT RIGHT 0", 6),
		}
	})
}

// leadOnePartitionEach makes each node the leader of the partition with its index.
func (w *world) leadOnePartitionEach() error {
	for node := range w.nodes {
		id, err := w.nodeID(node)
		if err != nil {
			return err
		}
		if err := w.until(resumeIn, w.expect(node, fmt.Sprint("MILLRACE TRANSFER ", node, " ", id), "OK")); err != nil {
			return err
		}
	}
	return nil
}

// isNotOvertaken returns a step that pipelines commands for partition 2, and then a push to
// partition 0. A client that receives the push must find the given length of {a}done. With
// unevenLinks, the push and that read together are faster than the link from node 1 to node 2.
func (w *world) isNotOvertaken(lines string, length int) func() error {
	return func() error {
		var commands [][]string
		for line := range strings.SplitSeq(lines+"; RPUSH {b}cue x", ";") {
			commands = append(commands, strings.Fields(line))
		}
		sent := make(chan error, 1)
		go func() {
			sent <- w.with(1, func(c workload.Conn) error {
				_, err := c.Do(commands...)
				return err
			})
		}()
		err := workload.InOrder(w.expect(0, "BLPOP {b}cue 0", "[{b}cue x]"), w.expect(0, "LLEN {a}done", fmt.Sprint(length)))
		return errors.Join(err, <-sent)
	}
}

// withPipelines runs happens while a client sends deep pipelines to streams and a topic.
func (w *world) withPipelines(happens func() error) error {
	o := w.clients()
	w.load = workload.New(workload.Options{
		Seed: o.Seed, Pipeliners: 1, Topics: true,
		MinPause: o.MinPause, MaxPause: o.MaxPause, Operations: o.Operations, Block: o.Block, Connect: o.Connect,
	})
	if err := w.with(0, w.load.MakeGroups); err != nil {
		return err
	}
	w.load.Start()
	defer w.load.Stop()
	return happens()
}

// checkPipelines returns the first violation in the deep pipelines.
func (w *world) checkPipelines() error {
	w.t.Log(w.load.PipelineSummary())
	return w.with(0, w.load.CheckPipelines)
}
