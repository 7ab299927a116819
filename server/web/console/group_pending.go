package console

import (
	"cmp"
	"errors"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
)

// pendingOp is an operation on pending entries. It returns the number of entries affected.
type pendingOp func(p subject, ids []any) (int, error)

// release releases entries but keeps their delivery count, so that an entry that always fails still stands out.
func (r *request) release(p subject, ids []any) (int, error) {
	return r.do("XNACK", append([]any{p.Stream, p.Group, "FAIL", "IDS", len(ids)}, ids...)...).Int()
}

// claim returns an operation that assigns entries to a consumer without delivering them.
func (r *request) claim(consumer display.Text) pendingOp {
	return func(p subject, ids []any) (int, error) {
		args := append([]any{p.Stream, p.Group, consumer, 0}, ids...)
		claimed, err := r.do("XCLAIM", append(args, "JUSTID")...).Slice()
		return len(claimed), err
	}
}

// Hints on how a consumer receives entries that were assigned to it or released.
const (
	whenGiven    = " The consumer receives reassigned entries when it reads its pending entries (XREADGROUP with ID 0), which most workers do at startup."
	whenReleased = " The next consumer that reads with CLAIM or calls XAUTOCLAIM receives released entries; in a work queue, the next consumer that reads."
)

// reassignSilent assigns to another consumer all entries that are pending for consumers that have stopped reading.
func reassignSilent(r *request, p subject) (string, error) {
	to, err := r.target()
	if err != nil {
		return "", err
	}
	n, err := r.eachSilent(p, r.claim(to))
	return partly(n, "Reassigned "+display.Count(n, "entry", "entries")+" to "+to.String()+"."+whenGiven, err)
}

func releaseSilent(r *request, p subject) (string, error) {
	n, err := r.eachSilent(p, r.release)
	return partly(n, "Released "+display.Count(n, "entry", "entries")+"."+whenReleased, err)
}

// eachSilent applies do to the pending entries of consumers that have stopped reading. Only entries that have been idle for as long as
// their consumer are affected, so a consumer that returns in the meantime keeps its new entries.
func (r *request) eachSilent(p subject, do pendingOp) (n int, err error) {
	g, err := r.group(p)
	if err != nil {
		return 0, err
	}
	for _, c := range g.Consumers {
		if c.Silent {
			idle := time.Duration(c.Idle*float64(time.Second)) - seenSlack
			if err := r.eachPending(p, "", c.Name, max(idle, 0), counting(&n, p, do)); err != nil {
				return n, err
			}
		}
	}
	return n, nil
}

// counting returns a callback for eachPending that applies do to each page of entries, and adds the number affected to *n.
func counting(n *int, p subject, do pendingOp) func([]pending) (bool, error) {
	return func(page []pending) (bool, error) {
		ids := make([]any, len(page))
		for i := range page {
			ids[i] = page[i].ID
		}
		done, err := do(p, ids)
		*n += done
		return true, err
	}
}

// handleChosen applies the pressed button's operation to the selected entries.
func handleChosen(r *request, p subject) (string, error) {
	all, ids := r.PostFormValue("all") != "", r.PostForm["id"]
	if op := r.PostFormValue("do"); op == "acknowledge" || op == "cancel" {
		return r.finishPending(p, op, ids)
	}
	if !all && len(ids) == 0 {
		return "", errNoEntrySelected
	}
	did, to, when, do := "Released ", "", whenReleased, pendingOp(r.release)
	if r.PostFormValue("do") == "give" {
		consumer, err := r.target()
		if err != nil {
			return "", err
		}
		did, to, when, do = "Reassigned ", " to "+consumer.String(), whenGiven, r.claim(consumer)
	}
	var n int
	var err error
	if all {
		err = r.eachPending(p, "", "", 0, counting(&n, p, do))
	} else {
		n, err = do(p, redisconn.Args(ids))
	}
	return partly(n, did+display.Count(n, "entry", "entries")+to+"."+when, err)
}

var errNoEntrySelected = errors.New("select at least one entry")

// finishPending acknowledges or cancels the selected entries, or all that were pending at the question.
func (r *request) finishPending(p subject, op string, ids []string) (_ string, err error) {
	stream, group := string(p.Stream), string(p.Group)
	if r.PostFormValue("all") != "" {
		ids, err = r.planner().Pending(stream, group)
	}
	if err != nil || len(ids) == 0 {
		return "", cmp.Or(err, errNoEntrySelected)
	}
	if op == "cancel" {
		return r.cancelNamed(p, ids)
	}
	ack, err := r.planner().Acknowledge(stream, group, ids)
	if err != nil {
		return "", err
	}
	done, err := r.apply(ack, "Acknowledge "+ack.Entries.String()+" for consumer group "+p.Group.String()+"?", "Acknowledge "+ack.Entries.String())
	return partly(done.Entries, "Acknowledged "+display.Count(done.Entries, "entry", "entries")+".", err)
}
