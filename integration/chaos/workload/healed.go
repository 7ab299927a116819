package workload

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/server/observe/overview"
)

// Cluster describes the expected state of a cluster after its faults are healed. Its methods compare that state with what the nodes do
// and report.
type Cluster struct {
	Nodes    int
	Replicas int  // replica count of a partition that is not on all nodes
	HTTP     bool // the nodes have an http-addr
	// The settings snapshot-log-bytes and log-segment-bytes.
	SnapshotBytes, SegmentBytes int64
	Connect                     func(node int) (Conn, error)
	// Until retries check until it succeeds. After a timeout that is ample for a healthy cluster, it returns the last error.
	Until func(check func() error) error
	// Usage returns the resource usage of a node's process.
	Usage func(node int) (Usage, error)
}

// InOrder runs steps until one fails. The error includes the number of the failed step.
func InOrder(steps ...func() error) error {
	for i, step := range steps {
		if err := step(); err != nil {
			return fmt.Errorf("step %d: %w", i+1, err)
		}
	}
	return nil
}

// Overview returns a node's MILLRACE OVERVIEW report.
func Overview(c Conn) (r overview.Report, err error) {
	reply, err := One(c, "MILLRACE", "OVERVIEW")
	if err != nil {
		return r, err
	}
	text, _ := reply.(string)
	return r, json.Unmarshal([]byte(text), &r)
}

// Info returns an integer field of INFO.
func Info(c Conn, section, name string) (int64, error) {
	reply, err := One(c, "INFO", section)
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(fmt.Sprint(reply), "\n"+name+":")
	value, _, _ := strings.Cut(rest, "\r")
	return strconv.ParseInt(value, 10, 64)
}

// On calls check with a connection to a node.
func (cl *Cluster) On(node int, check func(Conn) error) error {
	c, err := cl.Connect(node)
	if err == nil {
		defer c.Close()
		err = check(c)
	}
	if err != nil {
		return fmt.Errorf("node %d: %w", node, err)
	}
	return nil
}

// OnEach waits until check succeeds on each node that is not listed in but.
func (cl *Cluster) OnEach(check func(Conn) error, but ...int) error {
	for node := range cl.Nodes {
		if slices.Contains(but, node) {
			continue
		}
		if err := cl.Until(func() error { return cl.On(node, check) }); err != nil {
			return err
		}
	}
	return nil
}

// Healed waits until every node reports that all operations have finished and all partitions are fully replicated.
func (cl *Cluster) Healed() error {
	return cl.OnEach(func(c Conn) error {
		if err := CheckIdle(c); err != nil {
			return fmt.Errorf("an operation has not finished: %w", err)
		}
		r, err := Overview(c)
		if err != nil {
			return err
		}
		for i := range r.Nodes {
			if n := &r.Nodes[i]; n.State != "up" || n.Writes.State != overview.WritesReady || len(r.Nodes) != cl.Nodes {
				return fmt.Errorf("it reports %d nodes, and %s as %s: %v", len(r.Nodes), n.Addr, n.State, n.Writes)
			}
		}
		for i := range r.Leaders {
			l, want := &r.Leaders[i], cl.Nodes
			if !l.Everywhere {
				want = min(cl.Replicas, cl.Nodes)
			}
			if state := l.State(r.Addr); len(l.Voters) < min(want, 5) || len(l.Holders()) < want || !strings.HasPrefix(state, "ok") {
				return fmt.Errorf("partition %d has %d of %d replicas, and is shown as %q", l.Partition, len(l.Voters), want, state)
			}
		}
		_, err = One(c, "SET", "healed", "1")
		return err
	})
}

// LogIsBounded checks that logs are truncated. It writes more than a node's log may hold, and continues until every log is within its
// documented size limit.
func (cl *Cluster) LogIsBounded() (err error) {
	// The limit allows for two snapshot intervals, the writes made during a snapshot, and the segments at both ends of the log.
	bound := 3*cl.SnapshotBytes + 3*cl.SegmentBytes
	within := func(c Conn) error {
		size, err := Info(c, "persistence", "aof_current_size")
		if err == nil && size > bound {
			err = fmt.Errorf("its log is not truncated: it has %d bytes, and may have %d", size, bound)
		}
		return err
	}
	for written := cl.SnapshotBytes; written <= 4*bound; written += cl.SnapshotBytes {
		if err := cl.fill(cl.SnapshotBytes); err != nil {
			return err
		}
		time.Sleep(1500 * time.Millisecond) // snapshots are triggered once per second
		if written <= bound {
			continue
		}
		err = nil
		for node := range cl.Nodes {
			err = errors.Join(err, cl.On(node, within))
		}
		if err == nil {
			break
		}
	}
	return err
}

// fill grows the log by the given number of bytes, and deletes the key that it used.
func (cl *Cluster) fill(bytes int64) error {
	value := strings.Repeat("x", 128<<10)
	for ; bytes > 0; bytes -= int64(len(value)) {
		if err := cl.Until(func() error { return cl.On(0, func(c Conn) error { return do(c, "SET", "bounded", value) }) }); err != nil {
			return err
		}
	}
	return cl.Until(func() error { return cl.On(0, func(c Conn) error { return do(c, "DEL", "bounded") }) })
}

func do(c Conn, args ...string) error {
	_, err := One(c, args...)
	return err
}

// ShowsAsDown waits until all other nodes report that a node is down, and show none of its partitions as ok.
func (cl *Cluster) ShowsAsDown(node int, id string) error {
	return cl.OnEach(func(c Conn) error {
		r, err := Overview(c)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(r.Findings, func(i overview.Finding) bool { return i.Kind == overview.Down }) {
			return fmt.Errorf("it does not report that node %d is down: %s", node, r.Sentence)
		}
		for i := range r.Leaders {
			if l := &r.Leaders[i]; slices.Contains(l.Voters, id) && strings.HasPrefix(l.State(r.Addr), "ok") {
				return fmt.Errorf("it shows partition %d as ok while a replica is down", l.Partition)
			}
		}
		return nil
	}, node)
}

// ShowsRate adds entries to one stream at a steady rate, and checks the total that each node reports for the last whole minute. No other
// client may add entries. It takes two minutes.
func (cl *Cluster) ShowsRate() error {
	const rate = 5 // entries per second
	err := cl.On(0, func(c Conn) error {
		began := time.Now()
		for n := 0; time.Since(began) < 2*time.Minute+3*time.Second; n++ {
			time.Sleep(time.Until(began.Add(time.Duration(n) * time.Second / rate)))
			if err := do(c, "XADD", "steady", "MAXLEN", "10", "*", "f", "v"); err != nil {
				return err
			}
		}
		return nil
	})
	for node := range cl.Nodes {
		err = errors.Join(err, cl.On(node, func(c Conn) error {
			r, err := Overview(c)
			added := r.History.Added
			if err == nil && (len(added) == 0 || added[len(added)-1] < 0.8*rate || added[len(added)-1] > 1.2*rate) {
				err = fmt.Errorf("it reports %v added entries a second, and the true rate is %d", added[max(len(added)-1, 0):], rate)
			}
			return err
		}))
	}
	return err
}

// RestoresAsReported waits until each node reports the archive's earliest recovery point, and restore succeeds both for that point and
// for the latest state. The zero time asks restore for the latest state.
func (cl *Cluster) RestoresAsReported(restore func(at time.Time) error) error {
	tried := map[time.Time]error{}
	return cl.OnEach(func(c Conn) error {
		r, err := Overview(c)
		if err != nil {
			return err
		}
		at := r.Archive().BackTo
		if at.IsZero() {
			return fmt.Errorf("it reports: %s", r.Archive().Brief())
		}
		if _, known := tried[at]; !known {
			tried[at] = errors.Join(restore(at), restore(time.Time{}))
		}
		if tried[at] != nil {
			return fmt.Errorf("it reports %q, and a restore fails: %w", r.Archive().Brief(), tried[at])
		}
		return nil
	})
}
