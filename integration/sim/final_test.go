package sim

import (
	"fmt"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/history"
)

// checkTimeout is the timeout for the linearizability check of one key. It has no effect, because simulated time does not advance
// during a check. Checks are fast because each key's history is short.
const checkTimeout = time.Minute

// resumed waits until every node accepts writes again.
func (w *world) resumed() error {
	for i := range w.members {
		err := w.until(resumeIn, func() error {
			_, err := w.ask(i, "SET", "probe", strconv.Itoa(i))
			return err
		})
		if err != nil {
			return fmt.Errorf("node %d takes no writes after everything was healed: %w", i, err)
		}
	}
	return nil
}

// check compares the clients' replies with the final state.
func (w *world) check() []string {
	digests, err := w.awaitConverged()
	if err != nil {
		return append(history.Equal(digests), fmt.Sprint("the state of the nodes does not come to rest: ", err))
	}
	final, err := w.final(w.rng.IntN(w.nodes))
	if err != nil {
		return []string{fmt.Sprint("read the final state: ", err)}
	}
	found, _ := history.CheckAll(w.ops, final, checkTimeout)
	return append(found, steps(w.checkPipelines)...)
}

// awaitConverged waits until all nodes have the same state and that state is briefly stable. By then, commands that the clients
// abandoned have finished on all nodes.
func (w *world) awaitConverged() (digests map[string]string, err error) {
	if w.nodes > nodes { // the nodes hold different keys; rely on the replicas' own comparison
		time.Sleep(2 * opTimeout)
		return nil, nil
	}
	var last string
	calm := 0
	err = w.until(resumeIn, func() error {
		digests = map[string]string{}
		for i := range w.members {
			reply, err := w.ask(i, "DEBUG", "DIGEST")
			if err != nil {
				return err
			}
			digests[fmt.Sprint("node", i)], _ = reply.(string)
		}
		if len(history.Equal(digests)) > 0 || digests["node0"] != last {
			calm, last = 0, digests["node0"]
			return fmt.Errorf("%v", digests)
		}
		calm++
		if calm < 4 {
			return fmt.Errorf("%v, for now", digests)
		}
		return nil
	})
	return digests, err
}

// final reads the content of the streams through one node.
func (w *world) final(node int) (history.Final, error) {
	c, err := w.connect(node)
	if err != nil {
		return history.Final{}, err
	}
	defer c.Close()
	return w.load.Final(c)
}
