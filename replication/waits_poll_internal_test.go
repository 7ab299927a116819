package replication

import (
	"testing"

	"github.com/millrace-io/millrace/internal/state/blocking"
)

// pollMachine is a state machine that has a reply for every polled waiter. The test can run a function during the poll.
type pollMachine struct {
	StateMachine
	Keyed
	meanwhile func()
	wait      *blocking.Wait // if set, the request stays blocked
}

func (m *pollMachine) Quiet(*Request, int64) bool { return true }

func (m *pollMachine) Read(_ *Request, _ int64, _ bool, out []byte) ([]byte, *blocking.Wait, ReadOutcome) {
	m.meanwhile()
	return append(out, "-gone\r\n"...), m.wait, ReadDone
}

// filled counts replies.
type filled struct{ replies []string }

func (f *filled) Fill(_ Outcome, reply []byte) { f.replies = append(f.replies, string(reply)) }

// The timer may poll a waiter while an entry that changes the waiter's key is applied. Only one of the two goroutines may run the
// request at a time.
func TestPollsAreSerialized(t *testing.T) {
	sm := &pollMachine{}
	p, key, _ := inLine(sm, blocking.Wait{Group: "g", Claim: true, MinIdle: 1, PollAt: 1})
	p.ready.Store(true)
	polls := 0
	sm.meanwhile = func() {
		polls++
		if polls == 1 {
			p.waits.serveGroups(blocking.Signal{Key: key})
		}
	}
	p.waits.pollDue()
	if polls != 1 {
		t.Errorf("%d looked at once", polls)
	}
}

// inLine returns a partition where one request of a group waits for a key.
func inLine(sm StateMachine, want blocking.Wait) (p *Partition, key blocking.Key, to *filled) {
	p = New(sm, Options{Flush: func() {}})
	key, to = blocking.Key{Name: "k"}, &filled{}
	want.Keys = []blocking.Key{key}
	p.waits.add(&Request{To: to}, &want)
	return p, key, to
}

func TestWaiterIsPolledOnceForAllItsKeys(t *testing.T) {
	keys, polls := []blocking.Key{{Name: "a"}, {Name: "b"}, {Name: "c"}}, 0
	sm := &pollMachine{meanwhile: func() { polls++ }, wait: &blocking.Wait{Group: "g", Keys: keys}}
	p := New(sm, Options{Flush: func() {}})
	p.waits.add(&Request{To: &filled{}}, sm.wait)
	for range 2 {
		p.waits.serveReady(blocking.Signals(keys, blocking.Scope{}))
	}
	if polls != 2 {
		t.Errorf("two changes caused %d polls", polls)
	}
}

func TestPollAnswers(t *testing.T) {
	sm := &pollMachine{meanwhile: func() {}}
	p, key, to := inLine(sm, blocking.Wait{Group: "g"})
	p.waits.serveGroups(blocking.Signal{Key: key})
	if n := p.Blocked().Requests; n != 0 || len(to.replies) != 1 {
		t.Errorf("%d wait, replies %q", n, to.replies)
	}
}

// A waiter is polled after an entry while the proposer reserves it for the next entry. The next entry then decides. If the poll
// answered the waiter too, the next entry would serve a client that is gone.
func TestPollDoesNotAnswerAReservedWaiter(t *testing.T) {
	sm := &pollMachine{}
	p, key, to := inLine(sm, blocking.Wait{Group: "g"})
	var reserved []*Request
	sm.meanwhile = func() { reserved = append(reserved, p.waits.reserveFor(blocking.Wake{Key: key, Certain: true})...) }
	p.waits.serveGroups(blocking.Signal{Key: key})
	if n := p.Blocked().Requests; n != 1 || len(to.replies) != 0 || len(reserved) != 1 {
		t.Fatalf("%d wait, %d reserved, replies %q: the entry has nobody to serve", n, len(reserved), to.replies)
	}
	p.waits.served(reserved[0], func(to Replier) { to.Fill(Ran, []byte("+served\r\n")) })
	if n := p.Blocked().Requests; n != 0 || len(to.replies) != 1 || to.replies[0] != "+served\r\n" || !p.waits.none() {
		t.Errorf("behind the entry %d wait, replies %q", n, to.replies)
	}
}

// noting is a state machine that has something to log once a waiter has been polled.
type noting struct {
	*pollMachine
	next int64
}

func (n *noting) Maintenance(int64, bool) *Request { return nil }
func (n *noting) NextMaintenance(bool) int64       { return n.next }

// A poll may record that a client is active. This is logged on time even if the partition is otherwise idle.
func TestPollSchedulesMaintenance(t *testing.T) {
	sm := &noting{pollMachine: &pollMachine{}}
	sm.meanwhile = func() { sm.next = 12345 }
	p, key, _ := inLine(sm, blocking.Wait{Group: "g"})
	p.waits.serveGroups(blocking.Signal{Key: key})
	if p.maintenance.next != sm.next {
		t.Errorf("upkeep is due at %d, want %d", p.maintenance.next, sm.next)
	}
}
