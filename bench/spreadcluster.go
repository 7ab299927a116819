//go:build linux

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// spread is a cluster whose partitions are assigned to nodes explicitly. The embedded job sends commands to the first node.
type spread struct {
	*job
	ids []string // node IDs of the members
}

// withPlacedPartitions runs measure on a new cluster. Its partitions are numbered from 1, and each is placed on three consecutive nodes.
func withPlacedPartitions(j *job, nodes, partitions int, measure func(*spread) ([]float64, error)) ([]float64, error) {
	return withCluster(j, nodes, partitions, func(s *spread) ([]float64, error) {
		err := s.runOperation("SPLIT", "0", "0")
		for p := 1; p <= partitions && err == nil; p++ {
			err = s.placeReplicas(p, p-1, p, p+1)
		}
		if err != nil {
			return nil, err
		}
		s.awaitBalancedLeaders()
		return measure(s)
	})
}

// withCluster runs measure on a new cluster, once all nodes have joined.
func withCluster(j *job, nodes, partitions int, measure func(*spread) ([]float64, error)) ([]float64, error) {
	members, err := j.bench.members(millrace, always, nodes)
	if err != nil {
		return nil, err
	}
	defer discardAll(members)
	for i, m := range members {
		m.args = append(m.args, "--partitions", strconv.Itoa(partitions))
		if err := j.bench.onHost(m, i); err != nil {
			return nil, err
		}
	}
	s := &spread{job: j.at(members[0])}
	if err := runAll(members); err != nil {
		return nil, err
	}
	if err := s.await(s.joined); err != nil {
		return nil, err
	}
	return measure(s)
}

// withListedCluster is like withCluster, but starts all nodes at once with the same list, and waits for the
// automatic placement. measure also gets the seconds until then.
func withListedCluster(j *job, nodes, partitions int, measure func(s *spread, started float64) ([]float64, error)) ([]float64, error) {
	members, err := j.bench.members(millrace, always, nodes)
	if err != nil {
		return nil, err
	}
	defer discardAll(members)
	var list []string
	for _, m := range members {
		list = append(list, m.args[slices.Index(m.args, "--cluster-addr")+1])
	}
	began := time.Now()
	err = errors.Join(syncx.Map(members, func(m *server) error {
		if at := slices.Index(m.args, "--join"); at >= 0 {
			m.args = slices.Delete(m.args, at, at+2)
		}
		m.args = append(m.args, "--partitions", strconv.Itoa(partitions), "--join", strings.Join(list, ","))
		return m.run()
	})...)
	if err != nil {
		return nil, err
	}
	s := &spread{job: j.at(members[0])}
	if err := s.await(s.placed); err != nil {
		return nil, err
	}
	return measure(s, time.Since(began).Seconds())
}

// placed returns nil once each partition with slots has a leader and three replicas.
func (s *spread) placed() error {
	all, err := s.partitions()
	for _, p := range all {
		if p.Gives != nil || p.Moves != nil || p.Node == "" || p.Slots != "" && len(p.Voters) != 3 {
			return fmt.Errorf("partition %d is not placed", p.Partition)
		}
	}
	return err
}

func discardAll(members []*server) {
	for _, m := range members {
		if m.done != nil {
			m.kill()
			m.stop()
		}
	}
}

func (s *spread) awaitBalancedLeaders() { time.Sleep(s.scaledDuration(8 * time.Second)) }

// onHost configures a node to run in the i-th network namespace of -hosts, if that flag is set.
func (b *bench) onHost(s *server, i int) error {
	if len(b.hosts) == 0 {
		return nil
	}
	if i >= len(b.hosts) || !strings.Contains(b.hosts[i], "=") {
		return fmt.Errorf("-hosts has no name=address for node %d", i+1)
	}
	at := func(host int, addr string) string {
		_, ip, _ := strings.Cut(b.hosts[host], "=")
		_, port, _ := net.SplitHostPort(addr) // it comes from ports.Addr
		return net.JoinHostPort(ip, port)
	}
	for flag, host := range map[string]int{"--addr": i, "--cluster-addr": i, "--join": 0} {
		if k := slices.Index(s.args, flag); k >= 0 {
			s.args[k+1] = at(host, s.args[k+1])
		}
	}
	name, _, _ := strings.Cut(b.hosts[i], "=")
	s.addr, s.args = at(i, s.addr), slices.Concat([]string{"ip", "netns", "exec", name}, s.args, []string{"--protected-mode", "no"})
	return nil
}

// await polls check until it succeeds, for up to an hour.
func (s *spread) await(check func() error) (err error) {
	for began := time.Now(); time.Since(began) < time.Hour; time.Sleep(200 * time.Millisecond) {
		err = check()
		if err == nil {
			break
		}
	}
	return err
}

func (s *spread) joined() error {
	nodes, err := s.nodes()
	s.ids = make([]string, len(s.members))
	for _, n := range nodes {
		if i := slices.IndexFunc(s.members, func(m *server) bool { return m.addr == n["client-addr"] }); i >= 0 && n["voter"] == "1" {
			s.ids[i] = n["id"]
		}
	}
	if slices.Contains(s.ids, "") {
		return errors.Join(err, errors.New("not all nodes vote"))
	}
	return nil
}

func (s *spread) partitions() ([]overview.Leader, error) {
	var o struct{ Leaders []overview.Leader }
	r, err := s.do("MILLRACE", "OVERVIEW")
	if err == nil {
		err = json.Unmarshal([]byte(r.Text), &o)
	}
	return o.Leaders, err
}

// runOperation starts a cluster operation and waits for it to complete.
func (s *spread) runOperation(words ...string) error {
	if _, err := s.do(append([]string{"MILLRACE"}, words...)...); err != nil {
		return err
	}
	time.Sleep(time.Second) // the overview can be up to a second stale
	return s.await(func() error {
		all, err := s.partitions()
		for _, p := range all {
			if p.Gives != nil || p.Moves != nil || p.Node == "" {
				return fmt.Errorf("partition %d is not at rest", p.Partition)
			}
		}
		return err
	})
}

func (s *spread) placeReplicas(partition int, nodes ...int) error {
	words := []string{"PLACE", strconv.Itoa(partition)}
	for _, i := range nodes {
		words = append(words, s.ids[i%len(s.ids)])
	}
	return s.runOperation(words...)
}

// keyIn returns a key that belongs to a partition, and the index of the partition's leader.
func (s *spread) keyIn(partition int) (key string, leader int, err error) {
	all, err := s.partitions()
	for _, p := range all {
		var first, last uint16
		_, _ = fmt.Sscanf(p.Slots, "%d-%d", &first, &last) // partition 0 has no slots
		for n := 0; p.Partition == partition; n++ {
			key = fmt.Sprint("s", n)
			if slot := keyspace.Slot([]byte(key)); first <= slot && slot <= last {
				return key, max(slices.Index(s.ids, p.Node), 0), err
			}
		}
	}
	return "", 0, errors.Join(err, fmt.Errorf("no partition %d", partition))
}

// maxOverNodes returns the maximum of value over all nodes.
func (s *spread) maxOverNodes(value func(*server) (float64, error)) (largest float64, err error) {
	for _, m := range s.members {
		f, failed := value(m)
		largest, err = max(largest, f), errors.Join(err, failed)
	}
	return largest, err
}

// maxCPUTime returns the CPU seconds that the busiest node uses while work runs.
func (s *spread) maxCPUTime(work func() error) (used float64, err error) {
	each, err := s.cpuTimes(work)
	if err != nil {
		return 0, err
	}
	return slices.Max(each), nil
}

// cpuTimes returns the CPU seconds that each node uses while work runs.
func (s *spread) cpuTimes(work func() error) (used []float64, err error) {
	used = make([]float64, len(s.members))
	for i, m := range s.members {
		if used[i], err = m.cpuTime(); err != nil {
			return nil, err
		}
	}
	if err := work(); err != nil {
		return nil, err
	}
	for i, m := range s.members {
		now, err := m.cpuTime()
		if err != nil {
			return nil, err
		}
		used[i] = now - used[i]
	}
	return used, nil
}
