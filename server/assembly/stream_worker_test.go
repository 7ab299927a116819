package assembly

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/server/servertest"
)

// worker has a stream for itself, sends pipelines of commands and knows which of them were
// acknowledged. The commands of a connection run in order. So the server's state must be that of
// the worker's twin after every acknowledged command, and maybe some of those that had no reply
// yet.
type worker struct {
	key   string
	twin  *twin // the state before steps
	steps []step
	acked int      // number of acknowledged steps
	made  int      // number of values made so far
	ids   []*added // existing entries with known IDs
	drops int      // DELs sent
	// dead is set when the disk is copied. Replies that come after that do not count.
	dead *atomic.Bool
}

// step is one command and its effect on a twin.
type step struct {
	text  string
	apply func(*twin)
	entry *added // XADD
	drops int    // DELs sent before it
}

func newWorker(n int) *worker { return &worker{key: fmt.Sprint("s", n), twin: newTwin()} }

// work sends that many pipelines, or fewer when the connection ends. It calls between after each.
func (w *worker) work(c *servertest.Client, rng *rand.Rand, batches int, between func(batch int)) {
	w.steps = append(w.steps, w.create())
	for b := range batches {
		for range 1 + rng.IntN(4) {
			w.steps = append(w.steps, w.draw(rng)...)
		}
		if !w.exchange(c) {
			return
		}
		between(b)
	}
}

func (w *worker) create() step {
	return step{text: "XGROUP CREATE " + w.key + " g 0 MKSTREAM", apply: (*twin).create}
}

func (w *worker) draw(rng *rand.Rand) []step {
	consumer := fmt.Sprint("c", rng.IntN(3))
	switch n := rng.IntN(100); {
	case n < 45:
		w.made++
		e := &added{value: fmt.Sprint(w.key, "-", w.made, strings.Repeat("x", rng.IntN(300)))}
		return []step{{"XADD " + w.key + " * f " + e.value, func(t *twin) { t.add(e) }, e, w.drops}}
	case n < 65:
		count := 1 + rng.IntN(3)
		return []step{{text: fmt.Sprint("XREADGROUP GROUP g ", consumer, " COUNT ", count, " STREAMS ", w.key, " >"),
			apply: func(t *twin) { t.read(consumer, count) }}}
	case n < 94 && len(w.ids) > 0:
		e := w.ids[rng.IntN(len(w.ids))]
		return []step{w.about(e, consumer, n)}
	case n < 96:
		return []step{{text: "EXPIRE " + w.key + " 1000000", apply: func(t *twin) { t.expires = t.exists }}}
	case n < 98:
		return []step{{text: "PERSIST " + w.key, apply: func(t *twin) { t.expires = false }}}
	default:
		w.ids = nil
		w.drops++
		return []step{{text: "DEL " + w.key, apply: (*twin).drop}, w.create()}
	}
}

// about returns a command that names an entry with a known ID.
func (w *worker) about(e *added, consumer string, n int) step {
	switch {
	case n < 80:
		return step{text: "XACK " + w.key + " g " + e.id, apply: func(t *twin) { t.ack(e) }}
	case n < 90:
		return step{text: "XCLAIM " + w.key + " g " + consumer + " 0 " + e.id, apply: func(t *twin) { t.claim(e, consumer) }}
	default:
		return step{text: "XDEL " + w.key + " " + e.id, apply: func(t *twin) { t.remove(e) }}
	}
}

// exchange sends the steps that were not sent yet, and waits for their replies.
func (w *worker) exchange(c *servertest.Client) bool {
	first := w.acked
	var texts []string
	for _, s := range w.steps[first:] {
		texts = append(texts, s.text)
	}
	if c.SendLines(texts...) != nil {
		return false
	}
	for i := first; i < len(w.steps); i++ {
		v, err := c.Next()
		if err != nil || w.dead.Load() {
			return false
		}
		if err, bad := v.(resptest.Error); bad && !strings.HasPrefix(string(err), "BUSYGROUP") {
			return false // an error reply: the commands after it do not count as acknowledged
		}
		if e := w.steps[i].entry; e != nil {
			e.id = v.(string)
			if w.steps[i].drops == w.drops { // a new key may use the same IDs again
				w.ids = append(w.ids, e)
			}
		}
		w.acked = i + 1
	}
	return true
}

// check compares the server with the twin. The first least steps must have happened, and further
// ones may have. The worker continues from the server's state.
func (w *worker) check(t testing.TB, c *servertest.Client, least int) {
	t.Helper()
	s := look(t, c, w.key)
	state := w.twin.clone()
	var why []string
	for i := 0; ; i++ {
		if i >= least {
			ids := map[*added]string{}
			if d := state.differs(s, ids); d == "" {
				w.settle(state, ids)
				return
			} else {
				why = append(why, fmt.Sprintf("after %d: %s", i, d))
			}
		}
		if i == len(w.steps) {
			break
		}
		w.steps[i].apply(state)
	}
	why = why[max(0, len(why)-6):]
	t.Errorf("%s is not what was acknowledged (%d steps, %d acknowledged, at least %d wanted):\n%s\nsteps:\n%s",
		w.key, len(w.steps), w.acked, least, strings.Join(why, "\n"), w.history())
}

func (w *worker) history() string {
	var b strings.Builder
	for i, s := range w.steps {
		mark := " "
		if i < w.acked {
			mark = "+"
		}
		fmt.Fprintf(&b, "%s %.80s\n", mark, s.text)
	}
	return b.String()
}

// settle makes the server's state the one from which the worker continues.
func (w *worker) settle(state *twin, ids map[*added]string) {
	w.twin, w.steps, w.acked, w.ids = state, nil, 0, nil
	for _, e := range state.added {
		e.id = ids[e]
		if !state.deleted[e] {
			w.ids = append(w.ids, e)
		}
	}
	w.ids = slices.Clip(w.ids)
}
