//go:build linux

package main

import (
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/millrace-io/millrace/bench/load"
)

// monitoringCases measure the CPU time of monitoring, which must not grow with the number of queues.
func monitoringCases() (all []*testCase) {
	for _, queues := range []int{30_000, 300_000} {
		all = append(all, &testCase{
			name: fmt.Sprint("monitoring/", queues), title: fmt.Sprintf("CPU time with %d idle queues", queues),
			mode: always, rounds: 1, fresh: true, api: true,
			metrics: []metric{
				{name: "idle", unit: "% of a core", lower: true, limit: 1},
				{name: "/metrics", unit: "ms", lower: true},
				{name: "overview", unit: "ms", lower: true},
				{name: "Groups page", unit: "ms", lower: true},
			},
			measure: func(j *job) ([]float64, error) { return j.monitoringCosts(j.scaled(queues)) },
		})
	}
	return all
}

func (j *job) monitoringCosts(queues int) ([]float64, error) {
	if err := j.createQueues(queues); err != nil {
		return nil, err
	}
	// In the warm-up all queues begin to lag, and the garbage of the load is collected. The period
	// covers one of Go's periodic collections.
	cost := topicCost{job: j}
	idle, err := cost.cpuPercent(4*time.Minute, 2*time.Minute)
	if err != nil {
		return nil, err
	}
	const requests = 5
	values := []float64{idle}
	for _, path := range []string{"/metrics", "/", "/groups"} {
		total := 0.0
		for range requests {
			began := time.Now()
			ms, err := cost.cpuMs(func() error { return j.fetch(path) })
			if err != nil {
				return nil, err
			}
			total += ms
			if path == "/" {
				time.Sleep(j.scaledDuration(time.Second + 10*time.Since(began))) // the node caches the report
			}
		}
		values = append(values, total/requests)
	}
	return values, nil
}

// createQueues creates queues with one job each.
func (j *job) createQueues(n int) error {
	c, err := load.Dial(j.addr)
	if err != nil {
		return err
	}
	defer c.Close()
	return c.Pipeline(3*n, 3000, func(i int) []byte {
		key := fmt.Sprint("{queue:", i/3, "}")
		switch i % 3 {
		case 0:
			return load.Command("XGROUP", "CREATE", key, group, "0", "MKSTREAM")
		case 1:
			return load.Command("XQ.SET", key, "GROUP", group, "ACKWAIT", "30000", "DEADLETTER", "5", key+".dead")
		}
		return load.Command("XADD", key, "*", "f", "v")
	})
}

func (j *job) fetch(path string) error {
	response, err := http.Get("http://" + j.api + path)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("GET %s: %s", path, response.Status)
	}
	_, err = io.Copy(io.Discard, response.Body)
	return err
}
