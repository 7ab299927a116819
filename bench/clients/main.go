//go:build linux

package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
)

var payload = strings.Repeat("x", 100)

// workload holds the settings of a run.
type workload struct {
	addr     string
	callers  int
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

func main() {
	if err := run(context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, "clients:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	w, err := readWorkload()
	if err != nil {
		return err
	}
	name := os.Getenv("BENCH_WORKLOAD")
	work := map[string]func(context.Context) (int, error){
		"go-redis/pipeline": w.goRedisPipeline,
		"go-redis/multi":    w.goRedisMulti,
		"go-redis/watch":    w.goRedisWatch,
		"rueidis/pipeline":  w.rueidisPipeline,
		"rueidis/multi":     w.rueidisMulti,
		"asynq":             w.asynq,
		"connect":           w.connect,
	}[name]
	if work == nil {
		work = w.libraryWorkload(name)
	}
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

func readWorkload() (*workload, error) {
	var port, milliseconds int
	w := &workload{}
	for name, value := range map[string]*int{
		"BENCH_PORT": &port, "BENCH_CALLERS": &w.callers, "BENCH_UNITS": &w.maxUnits, "BENCH_MILLISECONDS": &milliseconds,
	} {
		n, err := strconv.Atoi(os.Getenv(name))
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", name, err)
		}
		*value = n
	}
	w.addr = net.JoinHostPort(os.Getenv("BENCH_HOST"), strconv.Itoa(port))
	w.maxTime = time.Duration(milliseconds) * time.Millisecond
	return w, nil
}

// call runs units on all callers, and returns how many it ran. Each unit has a unique ID.
func (w *workload) call(unit func(caller int, id string) error) (int, error) {
	var callers errgroup.Group
	var begun atomic.Int64
	deadline := time.Now().Add(w.maxTime)
	for caller := range w.callers {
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
