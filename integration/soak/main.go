package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

func main() {
	duration := flag.Duration("for", 30*time.Minute, "how long new rounds begin")
	only := flag.String("only", "", "the searches to run, separated by |")
	race := flag.Bool("race", false, "run every test once with the race detector, then the searches with it")
	flag.Parse()
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	found, err := soak(ctx, *duration, *only, *race)
	if err != nil {
		fmt.Fprintln(os.Stderr, "soak:", err)
	}
	if err != nil || found {
		os.Exit(1)
	}
}

// soak runs the searches and prints the results. The files of failed rounds are kept in a directory.
func soak(ctx context.Context, duration time.Duration, only string, race bool) (found bool, err error) {
	s := &schedule{duration: duration}
	all, err := searches()
	if err != nil {
		return false, err
	}
	chosen, err := named(all, only)
	if err != nil {
		return false, err
	}
	for _, search := range chosen {
		s.progress = append(s.progress, &progress{search: search})
	}
	r, err := newRunner(race)
	if err != nil {
		return false, err
	}
	defer r.close()
	fmt.Println("finds go to", r.failuresDir)
	if race && only == "" {
		found = r.everyTest(ctx) == failed
	}
	s.began = time.Now()
	var lanes sync.WaitGroup
	for range runtime.NumCPU() {
		lanes.Go(func() { s.work(ctx, r) })
	}
	lanes.Wait()
	return s.summary(r.failuresDir) || found, nil
}

// named returns the searches that the flag -only selects.
func named(all []search, only string) (chosen []search, err error) {
	if only == "" {
		return all, nil
	}
	for name := range strings.SplitSeq(only, "|") {
		i := slices.IndexFunc(all, func(s search) bool { return s.name == name })
		if i < 0 {
			return nil, fmt.Errorf("there is no search %q", name)
		}
		chosen = append(chosen, all[i])
	}
	return chosen, nil
}
