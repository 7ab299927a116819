//go:build linux

package main

import (
	"cmp"
	"context"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/internal/loadgen"
	"github.com/millrace-io/millrace/server/web/readtoken"
)

const (
	tokenKey = "the key of the benchmark's read tokens"
	// tokenPairs is the number of batches that are opened with tokens, and without.
	tokenPairs = 20
)

// tokenCase measures what a read token adds to opening a Follow call. Each call has its own stream
// and token. The baseline has no credentials at all. With tokens disabled, the server ignores them,
// which leaves the cost of transmitting the header.
func tokenCase() *testCase {
	return &testCase{
		name: "api/token", title: "Time to open follows with read tokens / without", mode: always, api: true,
		metrics: []metric{
			{name: "EventSource", unit: "x", lower: true, limit: 1.1},
			{name: "gRPC", unit: "x", lower: true, limit: 1.1},
			{name: "gRPC, tokens sent but disabled", unit: "x", lower: true},
		},
		measure: func(j *job) ([]float64, error) {
			if err := j.setOwn("http-token-key", tokenKey); err != nil {
				return nil, err
			}
			events, err := j.tokenCost((*job).dialEvents, j.scaled(500))
			if err != nil {
				return nil, err
			}
			calls, err := j.tokenCost((*job).dialFollows, j.scaled(5000))
			if err := cmp.Or(err, j.setOwn("http-token-key", "")); err != nil {
				return nil, err
			}
			ignored, err := j.tokenCost((*job).dialFollows, j.scaled(5000))
			return []float64{events, calls, ignored}, err
		},
	}
}

// tokenCost opens pairs of batches of n follows, in alternating order, and returns the median ratio
// of the time with tokens to the time without.
func (j *job) tokenCost(dial func(*job) (opener, func(), error), n int) (float64, error) {
	open, hangUp, err := dial(j)
	if err != nil {
		return 0, err
	}
	defer hangUp()
	tokens := [2][]string{make([]string, n), make([]string, n)} // without, with
	for i := range n {
		tokens[1][i], err = readtoken.Sign(tokenKey, readtoken.Scope{Streams: []string{answerStream(i)}}, time.Now().Add(time.Hour))
		if err != nil {
			return 0, err
		}
	}
	var ratios []float64
	for pair := range 1 + tokenPairs {
		var took [2]time.Duration
		for _, side := range []int{pair % 2, 1 - pair%2} {
			took[side], err = openBatch(open, tokens[side])
			if err != nil {
				return 0, err
			}
			time.Sleep(j.scaledDuration(100 * time.Millisecond)) // closing a batch must not slow down the next
		}
		ratios = append(ratios, took[1].Seconds()/took[0].Seconds())
	}
	return median(ratios[1:]), nil // the first pair opens the shared connections
}

func answerStream(i int) string { return "answer:" + strconv.Itoa(i) }

// openBatch returns the time to open a follow for each token, and then closes them all.
func openBatch(open opener, tokens []string) (time.Duration, error) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	return loadgen.Concurrently(openers, func(first int) error {
		for i := first; i < len(tokens); i += openers {
			if _, err := open(ctx, i, answerStream(i), tokens[i]); err != nil {
				return err
			}
		}
		return nil
	})
}
