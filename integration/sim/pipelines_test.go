package sim

import (
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/workload"
)

// Without faults, deep pipelines keep their guarantees and get no errors. Slow links leave time for a
// command to overtake one in another partition.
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
