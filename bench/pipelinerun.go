//go:build linux

package main

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/bench/payload"
)

const (
	unitsPerPipeline = 100

	// A run ends at the first of these limits, because rates differ by a factor of 100.
	maxPipelines    = 500
	maxPipelineTime = 500 * time.Millisecond

	// The hash tag puts the keys in one partition.
	backlogKey = "{pipeline}backlog"
	outputKey  = "{pipeline}output"
	hashKey    = "{pipeline}hash"
)

// pipelineRun sends pipelines of one unit on one connection. Like a worker, it acknowledges in
// each pipeline the entries that the previous one read.
type pipelineRun struct {
	*job
	setup    pipelineSetup
	commands []string

	conn    *load.Conn
	filled  int      // entries in the output stream before the first pipeline
	units   int      // units that were answered
	pending []string // IDs that were read and not yet acknowledged
}

// measure returns the units per second, and the syncs of the connected node per pipeline. The time
// excludes the encoding of the commands.
func (r *pipelineRun) measure() (rate, syncs float64, err error) {
	if r.conn, err = load.Dial(r.addr); err != nil {
		return 0, 0, err
	}
	defer r.conn.Close()
	if err := r.prepare(); err != nil {
		return 0, 0, err
	}
	before, err := r.ownInfo("log_syncs")
	if err != nil {
		return 0, 0, err
	}
	var elapsed time.Duration
	pipelines := 0
	for pipelines < r.scaled(maxPipelines) && elapsed < maxPipelineTime {
		pipeline := r.nextPipeline()
		began := time.Now()
		if err := r.exchange(pipeline); err != nil {
			return 0, 0, err
		}
		elapsed += time.Since(began)
		pipelines++
	}
	after, err := r.ownInfo("log_syncs")
	err = errors.Join(err, r.verify(), r.deleteKey(backlogKey), r.deleteKey(outputKey), r.deleteKey(hashKey))
	return float64(r.units) / elapsed.Seconds(), (after - before) / float64(pipelines), err
}

func (r *pipelineRun) sends(command string) bool { return slices.Contains(r.commands, command) }

// prepare creates the streams, and reads the entries that the first pipeline acknowledges.
func (r *pipelineRun) prepare() error {
	if r.setup.topics {
		for _, key := range []string{backlogKey, outputKey} {
			if _, err := r.conn.Do("XQ.TOPIC", key, "SHARDS", "16", "KEY", "k"); err != nil {
				return err
			}
		}
	}
	if r.sends("XREADGROUP-EMPTY") {
		return r.conn.Skip("XGROUP", "CREATE", backlogKey, group, "0", "MKSTREAM")
	}
	entries := (r.scaled(maxPipelines) + 1) * unitsPerPipeline
	if !r.sends("XACK") {
		if !r.setup.cold {
			return nil
		}
		r.filled = entries
		return r.addEntries(outputKey, entries)
	}
	if _, err := r.conn.Do("XGROUP", "CREATE", backlogKey, group, "0", "MKSTREAM"); err != nil {
		return err
	}
	if err := r.addEntries(backlogKey, entries); err != nil {
		return err
	}
	for len(r.pending) < unitsPerPipeline {
		reply, err := r.conn.Call(r.encode("XREADGROUP", 0))
		if err != nil {
			return err
		}
		if err := r.recordDelivery(reply); err != nil {
			return err
		}
	}
	return nil
}

// addEntries fills a stream, and moves it to disk if the setup has cold entries.
func (r *pipelineRun) addEntries(key string, n int) error {
	err := r.conn.Pipeline(n, 1000, func(i int) []byte { return addCommand(key, i) })
	if err != nil || !r.setup.cold {
		return err
	}
	if err := (tieredJob{r.job}).packAll(); err != nil {
		return err
	}
	packs, err := r.info("packs")
	if err == nil && packs == 0 {
		return fmt.Errorf("%s has no cold entries", key)
	}
	return err
}

func addCommand(key string, n int) []byte {
	return load.Command("XADD", key, "*", "k", strconv.Itoa(n%topicCustomers), "f", payload.Small())
}

func (r *pipelineRun) nextPipeline() (pipeline []byte) {
	for unit := range unitsPerPipeline {
		for _, command := range r.commands {
			pipeline = append(pipeline, r.encode(command, unit)...)
		}
	}
	return pipeline
}

// encode returns a command, with its arguments for a unit of the next pipeline.
func (r *pipelineRun) encode(command string, unit int) []byte {
	switch command {
	case "XADD":
		return addCommand(outputKey, r.units+unit)
	case "EXPIRE":
		return load.Command("EXPIRE", outputKey, "3600")
	case "HSET":
		return load.Command("HSET", hashKey, strconv.Itoa(r.units+unit), "done")
	case "HLEN":
		return load.Command("HLEN", hashKey)
	case "XREADGROUP":
		return load.Command("XREADGROUP", "GROUP", group, "c", "COUNT", "1", "STREAMS", backlogKey, ">")
	case "XREADGROUP-BLOCK":
		return load.Command("XREADGROUP", "GROUP", group, "c", "COUNT", "1", "BLOCK", "10000", "STREAMS", backlogKey, ">")
	case "XREADGROUP-EMPTY":
		return r.encode("XREADGROUP", unit)
	case "PUBLISH":
		return load.Command("PUBLISH", "nobody", payload.Small())
	case "XACK":
		return load.Command("XACK", backlogKey, group, r.pending[unit])
	}
	return load.Command(command)
}

// exchange sends a pipeline with one write, and reads its replies.
func (r *pipelineRun) exchange(pipeline []byte) error {
	if _, err := r.conn.Write(pipeline); err != nil {
		return err
	}
	r.pending = r.pending[:0]
	for range unitsPerPipeline {
		for _, command := range r.commands {
			reply, err := r.conn.Receive()
			if err == nil && (command == "XREADGROUP" || command == "XREADGROUP-BLOCK") {
				err = r.recordDelivery(reply)
			}
			if err != nil {
				return fmt.Errorf("%s: %w", command, err)
			}
		}
		r.units++
	}
	return nil
}

func (r *pipelineRun) recordDelivery(reply load.Reply) error {
	ids := entryIDs(reply)
	if len(ids) != 1 {
		return fmt.Errorf("read %d entries of the backlog, not 1", len(ids))
	}
	r.pending = append(r.pending, ids[0])
	return nil
}

// verify checks that each node has the effects of all units.
func (r *pipelineRun) verify() error {
	return r.onEach(func(at *job) (err error) {
		if r.sends("XADD") {
			err = at.expectInt(r.filled+r.units, "XLEN", outputKey)
		}
		if r.sends("HSET") {
			err = errors.Join(err, at.expectInt(r.units, "HLEN", hashKey))
		}
		if r.sends("XACK") {
			err = errors.Join(err, at.expectPending(unitsPerPipeline, backlogKey, group))
		}
		return err
	})
}
