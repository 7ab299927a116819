//go:build linux

package main

import "fmt"

// libraryCases compare the two interfaces of the Go library with asynq, and typed jobs with River. The
// workloads are in workload/library.go.
func libraryCases() (all []*testCase) {
	for _, row := range []struct {
		name, api, title, rival string
		peer                    kind
		addGoal                 float64
	}{
		{"messaging", "messaging", "Producer and Consumer", "asynq", redis, 2},
		{"jobs", "jobs", "typed jobs", "asynq", redis, 2},
		{"river", "jobs", "typed jobs", "River", postgres, 0},
	} {
		for _, c := range []*testCase{libraryAddCase(row.api, 50, row.addGoal), libraryAddCase(row.api, 1, 0), libraryDrainCase(row.api)} {
			c.name = fmt.Sprintf("library/%s/%s", row.name, c.name)
			c.title = fmt.Sprintf("Go library, %s, against %s: %s, fsync always", row.title, row.rival, c.title)
			c.table = fmt.Sprintf("%s, beside %s.", c.table, row.rival)
			c.mode = always
			c.peers = []kind{row.peer}
			c.fresh = true
			all = append(all, c)
		}
	}
	return all
}

func libraryAddCase(api string, callers int, goal float64) *testCase {
	return &testCase{
		name:    fmt.Sprintf("add/%d", callers),
		title:   fmt.Sprintf("adding jobs with a concurrency of %d", callers),
		table:   "The Go library adds jobs",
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
		name:  "drain",
		title: "one worker with concurrency 50 empties a backlog; failed jobs have a backoff of a minute",
		table: "One Go worker empties a backlog",
		metrics: []metric{
			{name: "all succeed", unit: "jobs/s"},
			{name: "a tenth fail", unit: "jobs/s"},
			{name: "rate kept", unit: "%", minimum: 60},
		},
		measure: func(j *job) ([]float64, error) {
			backlog := 50_000
			if j.kind != millrace {
				backlog = 10_000 // the peers would not finish the larger one within the time limit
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

// libraryRate returns the jobs per second of a workload, which uses River on PostgreSQL, and asynq on Redis.
func (j *job) libraryRate(api, workload string, callers, maxJobs int) (float64, error) {
	program := goClient
	if j.kind == postgres {
		api, program = "river", riverClient
	} else if j.kind != millrace {
		api = "asynq"
	}
	cmd, err := clientRow{name: api + "/" + workload, program: program, callers: callers, maxUnits: maxJobs}.command(j)
	if err != nil {
		return 0, err
	}
	jobs, seconds, _, err := runClient(cmd)
	return jobs / seconds, err
}
