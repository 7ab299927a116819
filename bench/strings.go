//go:build linux

package main

import "fmt"

// stringCases are the string tests of redis-benchmark.
func stringCases() []*testCase {
	var all []*testCase
	add := func(name, title string, depth int, goal float64, args ...string) *testCase {
		c := &testCase{
			name:    fmt.Sprintf("strings/%s/%d", name, depth),
			title:   fmt.Sprintf("%s, 50 connections, depth %d, fsync always", title, depth),
			mode:    always,
			peers:   []kind{redis},
			metrics: []metric{{unit: "commands/s", goal: goal}},
			setup:   func(j *job) error { return j.fillBy("SET x 0123456789", 1) },
			measure: func(j *job) ([]float64, error) {
				rate, err := j.redisBenchmark(j.appended(depth), 50, depth, args...)
				return []float64{rate}, err
			},
		}
		all = append(all, c)
		return c
	}
	add("SET", "SET of one key", 1, 1, "SET", "x", "0123456789")
	add("SET", "SET of one key", 16, 1.2, "SET", "x", "0123456789")
	add("GET", "GET of one key", 1, 1, "GET", "x")
	add("GET", "GET of one key", 16, 1.2, "GET", "x")
	add("INCR", "INCR of one key", 1, 1, "INCR", "n")
	add("INCR", "INCR of one key", 16, 1.3, "INCR", "n")
	many := add("GET-many", "GET of 100,000 keys with 100 B", 16, 1.1, "-r", "100000", "GET", "key:__rand_int__")
	many.peers = append(many.peers, bare)
	many.setup = func(j *job) error { return j.fillBy("SET key:# VALUE", j.scaled(100_000)) }
	return all
}
