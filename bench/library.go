//go:build linux

package main

import "fmt"

// libraryCases compare the two interfaces of the Go library with asynq. The workloads are in
// clients/library.go.
func libraryCases() (all []*testCase) {
	for _, api := range []struct{ name, title string }{
		{"messaging", "Producer and Consumer"},
		{"jobs", "typed jobs"},
	} {
		for _, c := range []*testCase{libraryAddCase(api.name, 50, 2), libraryAddCase(api.name, 1, 0), libraryDrainCase(api.name)} {
			c.title = fmt.Sprintf("Go library, %s, against asynq: %s, fsync always", api.title, c.title)
			c.mode = always
			c.peers = []kind{redis}
			c.fresh = true
			all = append(all, c)
		}
	}
	return all
}

func libraryAddCase(api string, callers int, goal float64) *testCase {
	return &testCase{
		name:    fmt.Sprintf("library/%s/add/%d", api, callers),
		title:   fmt.Sprintf("adding jobs with a concurrency of %d", callers),
		table:   "The Go library adds jobs, beside asynq.",
		metrics: []metric{{name: "added", unit: "jobs/s", goal: goal}},
		measure: func(j *job) ([]float64, error) {
			rate, err := j.libraryRate(api, "add", callers, manyUnits)
			return []float64{rate}, err
		},
	}
}

// libraryDrainCase measures both backlogs in each round, because its goal is their ratio.
func libraryDrainCase(api string) *testCase {
	const concurrency = 50
	return &testCase{
		name:  fmt.Sprintf("library/%s/drain", api),
		title: "one worker with concurrency 50 empties a backlog; failed jobs have a backoff of a minute",
		table: "One Go worker empties a backlog, beside asynq.",
		metrics: []metric{
			{name: "all succeed", unit: "jobs/s"},
			{name: "a tenth fail", unit: "jobs/s"},
			{name: "rate kept", unit: "%", minimum: 60},
		},
		measure: func(j *job) ([]float64, error) {
			backlog := 50_000
			if j.kind != millrace {
				backlog = 10_000 // asynq would not finish the larger one within the time limit
			}
			healthy, err := j.libraryRate(api, "drain", concurrency, backlog)
			if err != nil {
				return nil, err
			}
			failing, err := j.libraryRate(api, "failing", concurrency, backlog)
			return []float64{healthy, failing, 100 * failing / healthy}, err
		},
	}
}

// libraryRate returns the jobs per second of a workload, which uses asynq on any server but Millrace.
func (j *job) libraryRate(api, workload string, callers, maxJobs int) (float64, error) {
	if j.kind != millrace {
		api = "asynq"
	}
	row := clientRow{name: api + "/" + workload, program: goClient, callers: callers, maxUnits: maxJobs}
	values, err := row.measure(j)
	if err != nil {
		return 0, err
	}
	return values[0], nil
}
