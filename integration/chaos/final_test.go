package chaos

import (
	"errors"
	"fmt"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/history"
)

// resumed waits until every node accepts writes again, and the clients have completed enough operations for the round to be
// meaningful.
func (r *round) resumed() (time.Duration, error) {
	began := time.Now()
	for i := range r.cluster.members {
		if err := r.writes(i, began.Add(resumeIn)); err != nil {
			return 0, fmt.Errorf("node %d takes no writes %v after everything was healed: %w", i, resumeIn, err)
		}
	}
	took := time.Since(began)
	for r.load.Log.Count().OK < minOps {
		if time.Since(began) > resumeIn {
			return 0, fmt.Errorf("%v after everything was healed the clients have done only: %v", resumeIn, r.load.Log.Count())
		}
		if err := r.cluster.tick(); err != nil {
			return 0, err
		}
	}
	return took, nil
}

func (r *round) writes(i int, until time.Time) error {
	c := r.cluster.client(i)
	defer c.Close()
	for {
		err := c.Set(r.t.Context(), r.name+":probe", i, 0).Err()
		if err == nil || time.Now().After(until) {
			return err
		}
		if err := r.cluster.tick(); err != nil {
			return err
		}
	}
}

// awaitConverged waits until all nodes have the same state, if they hold the same partitions, and that state is briefly stable. By
// then, commands that the clients abandoned have finished on all nodes.
func (r *round) awaitConverged() (digests map[string]string, same bool) {
	var last string
	calm := 0
	for end := time.Now().Add(resumeIn); time.Now().Before(end); {
		var err error
		digests, err = r.digests()
		if err == nil && (r.placed() || len(history.Equal(digests)) == 0) && fmt.Sprint(digests) == last {
			calm++
			if calm == 4 {
				return digests, true
			}
		} else {
			calm, last = 0, fmt.Sprint(digests)
		}
		if r.cluster.tick() != nil {
			break
		}
	}
	return digests, false
}

// digests returns the hash of each node's state, computed from its local replicas.
func (r *round) digests() (map[string]string, error) {
	all := map[string]string{}
	var errs []error
	for i := range r.cluster.members {
		c := r.cluster.client(i)
		d, err := c.Do(r.t.Context(), "DEBUG", "DIGEST").Text()
		c.Close()
		all[fmt.Sprint("node", i)] = d
		errs = append(errs, err)
	}
	return all, errors.Join(errs...)
}

// final reads the contents of the round's streams.
func (r *round) final() (history.Final, error) {
	c := r.cluster.connect(int(r.seed % uint64(len(r.cluster.members))))
	defer c.Close()
	return r.load.Final(c)
}

// clean deletes the round's keys, so that the state does not grow from round to round.
func (r *round) clean() error {
	began := time.Now()
	c := r.cluster.clientFor(0, patience) // leadership may still be rebalancing
	defer c.Close()
	keys := map[string]bool{r.name + ":probe": true}
	for i := range r.load.Streams {
		keys[r.load.StreamKey(i)] = true
	}
	for _, op := range r.ops {
		keys[op.Key] = true
	}
	for _, key := range r.load.JournalKeys() {
		keys[key] = true
	}
	if r.topic != nil {
		keys[r.topic.Key] = true
	}
	for key := range keys {
		if err := c.Del(r.t.Context(), key).Err(); err != nil {
			return fmt.Errorf("clean up after the round: %w", err)
		}
	}
	if took := time.Since(began); took > opTimeout {
		r.t.Logf("cleaning up took %v", took)
	}
	return nil
}
