package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// Under kills, failovers, splits and cold entries, each job of a random graph is added exactly once, with the
// results of its dependencies. In each backup, it either waits or has been added.
func TestWorkflowsUnderFaults(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation under faults; see TestSim")
	eachSeed(t, 1, func(t *testing.T, seed uint64) {
		simulateWith(t, seed, func(w *world) []string {
			w.parts = 2
			defer w.end()
			f := &workflows{w: w, after: map[string][]string{}}
			return steps(w.form, f.create, f.runUnderFaults, f.checkFinished)
		})
	})
}

const (
	flowKey      = "flows"
	jobsInFlow   = 8
	flowWorkers  = 2
	flowInterval = 300 * time.Millisecond
)

type workflows struct {
	w *world

	mu    sync.Mutex
	after map[string][]string // the dependencies of each job that was sent
	found []error
}

func flowID(step int) string { return fmt.Sprint("w", step/jobsInFlow) }

func stepName(number int) string { return fmt.Sprint(flowID(number), "/t/", number) }

func (f *workflows) create() error {
	_, err := f.w.ask(0, "XGROUP", "CREATE", flowKey, "g", "0", "MKSTREAM")
	if err == nil {
		_, err = f.w.ask(0, "XQ.SET", flowKey, "GROUP", "g", "ACKWAIT", "1000", "HISTORY", "86400000")
	}
	return err
}

// send sends commands to a random node. It returns nil after an error.
func (f *workflows) send(rng *rand.Rand, commands ...[]string) (last any) {
	c, err := f.w.connect(rng.IntN(f.w.nodes))
	if err != nil {
		return nil
	}
	defer c.Close()
	replies, err := c.Do(commands...)
	if err != nil {
		return nil
	}
	if _, failed := replies[len(replies)-1].(error); failed {
		return nil
	}
	return replies[len(replies)-1]
}

func (f *workflows) runUnderFaults() error {
	var producing, working sync.WaitGroup
	stopProducing, stopWorking := make(chan struct{}), make(chan struct{})
	repeat := func(group *sync.WaitGroup, stop chan struct{}, number uint64, pause time.Duration, fn func(*rand.Rand)) {
		rng := rand.New(rand.NewPCG(f.w.seed, number))
		group.Go(func() {
			for ; !isClosed(stop); time.Sleep(pause) {
				fn(rng)
			}
		})
	}
	repeat(&producing, stopProducing, 0, flowInterval, func(rng *rand.Rand) { f.add(rng, stopWorking) })
	repeat(&producing, stopProducing, 1, 2*time.Second, f.checkBackup)
	for i := range uint64(flowWorkers) {
		repeat(&working, stopWorking, 2+i, 30*time.Millisecond, f.work)
	}
	defer producing.Wait()
	defer working.Wait()
	defer close(stopWorking)
	w := f.w
	err := w.withPacks(func() error { return w.withMoves(func() error { return w.injectFaults(steady(), *faultCount) }) })
	close(stopProducing)
	if err != nil {
		return err
	}
	producing.Wait()
	return w.until(resumeIn, func() error {
		counts, err := w.ask(0, "XQ.JOBS", flowKey, "g")
		if want := fmt.Sprint("[scheduled 0 waiting 0 running 0 retrying 0 parked 0 done ", len(f.after), " "); !strings.HasPrefix(fmt.Sprint(counts), want) {
			return errors.Join(err, fmt.Errorf("of %d jobs: %v", len(f.after), counts))
		}
		return nil
	})
}

// add sends a random workflow until it is confirmed.
func (f *workflows) add(rng *rand.Rand, stop chan struct{}) {
	commands := [][]string{{"MULTI"}}
	f.mu.Lock()
	for range jobsInFlow {
		number := len(f.after)
		name, after := stepName(number), []string(nil)
		for earlier := max(number-2*jobsInFlow, 0); earlier < number; earlier++ {
			if rng.IntN(jobsInFlow) == 0 {
				after = append(after, stepName(earlier))
			}
		}
		f.after[name] = after
		commands = append(commands, slices.Concat([]string{"XQ.SCHEDULE", flowKey, name, "AFTER", "g", fmt.Sprint(len(after))}, after, []string{"*", "name", name, "type", "t"}))
	}
	f.mu.Unlock()
	for f.send(rng, append(commands, []string{"EXEC"})...) == nil && !isClosed(stop) {
		time.Sleep(flowInterval)
	}
}

func (f *workflows) work(rng *rand.Rand) {
	var acks [][]string
	for _, entry := range entriesOfRead(f.send(rng, strings.Fields("XREADGROUP GROUP g w COUNT 10 STREAMS "+flowKey+" >"))) {
		acks = append(acks, []string{"XQ.ACK", flowKey, "g", idOf(entry), fmt.Sprint("of-", listOf(listOf(entry)[1])[1])})
	}
	if acks != nil {
		f.send(rng, acks...)
	}
}

func (f *workflows) checkBackup(rng *rand.Rand) {
	states, _ := f.w.backUp(rng.IntN(f.w.nodes)) // it fails without a leader
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, st := range states {
		if k, _ := st.DB(0).Get([]byte(flowKey), 0); k != nil {
			s, _ := k.Stream()
			f.found = append(f.found, st.Check(), checkWhole(s))
		}
	}
}

// checkWhole verifies that a stream has whole workflows, whose jobs either wait or were added once.
func checkWhole(s *keyspace.StreamValue) error {
	total := int(s.EntriesAdded()) + s.Workflows().Len()
	for i := range (total + jobsInFlow - 1) / jobsInFlow * jobsInFlow {
		name := stepName(i)
		if step := s.Workflows().Step(name); step == nil || step.ID.IsZero() != (s.Workflows().Job(name) != nil) {
			return fmt.Errorf("a backup with %d jobs has %s twice, or lacks it", total, name)
		}
	}
	return nil
}

func (f *workflows) checkFinished() error {
	reply, err := f.w.ask(0, "XRANGE", flowKey, "-", "+")
	if err != nil || f.found == nil || len(f.after) < 10*jobsInFlow || len(listOf(reply)) != len(f.after) {
		return fmt.Errorf("%d jobs gave %d entries and %d checks of backups: %v", len(f.after), len(listOf(reply)), len(f.found), err)
	}
	for first := 0; first < len(f.after); first += jobsInFlow {
		if info, err := f.w.ask(0, "XQ.WORKFLOW", "INFO", flowKey, flowID(first)); !strings.Contains(fmt.Sprint(info), "state done") {
			return errors.Join(err, fmt.Errorf("workflow %s is not done: %v", flowID(first), info))
		}
	}
	for _, entry := range listOf(reply) {
		fields := listOf(listOf(entry)[1])
		name := fmt.Sprint(fields[1])
		after, isFirst := f.after[name]
		delete(f.after, name)
		want := "[name " + name + " type t"
		for _, on := range after {
			want += fmt.Sprintf(" after:%s of-%[1]s", on)
		}
		if !isFirst || fmt.Sprint(fields) != want+"]" {
			return fmt.Errorf("entry %v is a duplicate, or differs from %s]", entry, want)
		}
	}
	return errors.Join(f.found...)
}
