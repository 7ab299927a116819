//go:build linux

package workload

import (
	"context"
	"fmt"
	"net"
	"os"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
)

// Func runs a workload, and returns the number of completed units.
type Func func(context.Context) (int, error)

// Workload holds the settings of a run.
type Workload struct {
	Addr     string
	Callers  int
	maxUnits int
	maxTime  time.Duration

	began, ended instant // of the measured part; ended is zero unless the workload sets it
}

// instant is a reading of the clock and of the CPU time of this process.
type instant struct {
	wall time.Time
	cpu  time.Duration
}

func now() instant { return instant{time.Now(), cpuTime()} }

// Main runs the workload that the environment names, and prints its result. find returns nil for an unknown name.
func Main(find func(w *Workload, name string) Func) {
	if err := run(context.Background(), find); err != nil {
		fmt.Fprintln(os.Stderr, "workload:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, find func(*Workload, string) Func) error {
	w, err := readWorkload()
	if err != nil {
		return err
	}
	name := os.Getenv("BENCH_WORKLOAD")
	work := find(w, name)
	if work == nil {
		return fmt.Errorf("unknown BENCH_WORKLOAD %q", name)
	}
	w.began = now()
	units, err := work(ctx)
	if err != nil {
		return err
	}
	if w.ended.wall.IsZero() {
		w.ended = now()
	}
	fmt.Println(units, w.ended.wall.Sub(w.began.wall).Seconds(), (w.ended.cpu - w.began.cpu).Seconds())
	return nil
}

func readWorkload() (*Workload, error) {
	var port, milliseconds int
	w := &Workload{}
	for name, value := range map[string]*int{
		"BENCH_PORT": &port, "BENCH_CALLERS": &w.Callers, "BENCH_UNITS": &w.maxUnits, "BENCH_MILLISECONDS": &milliseconds,
	} {
		n, err := strconv.Atoi(os.Getenv(name))
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", name, err)
		}
		*value = n
	}
	w.Addr = net.JoinHostPort(os.Getenv("BENCH_HOST"), strconv.Itoa(port))
	w.maxTime = time.Duration(milliseconds) * time.Millisecond
	return w, nil
}

// Call runs units on all callers, and returns how many it ran. Each unit has a unique ID.
func (w *Workload) Call(unit func(caller int, id string) error) (int, error) {
	var callers errgroup.Group
	var begun atomic.Int64
	deadline := time.Now().Add(w.maxTime)
	for caller := range w.Callers {
		callers.Go(func() error {
			for time.Now().Before(deadline) {
				n := int(begun.Add(1))
				if n > w.maxUnits {
					return nil
				}
				if err := unit(caller, strconv.Itoa(n)); err != nil {
					return err
				}
			}
			return nil
		})
	}
	err := callers.Wait()
	return min(int(begun.Load()), w.maxUnits), err
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // fails only for invalid arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
