package clients

import (
	"github.com/millrace-io/millrace/integration/node"
)

// check compares the client's output with the server's state.
func (r *clientRun) check() {
	t := r.t
	t.Logf("%s: %d entries acknowledged over 3 kills", r.got.Library, len(r.added))
	node.CheckResult(t, "a read that times out says nothing", r.got.TimedOut, nil, true)
	node.CheckResult(t, "blocked reads", r.got.Woken, nil, []string{"one", "two"})
	node.CheckResult(t, "messages", r.got.Heard, nil, []string{"one", "two"})
	node.CheckResult(t, "claimed", r.got.Claimed, nil, r.pending)
	ids := r.checkEntries()
	node.CheckResult(t, "processed", r.got.Processed, nil, ids[8:])
	r.checkGroup(len(ids))
	r.checkTransactions()
}

// checkEntries checks that each acknowledged entry exists exactly once. The only other entries allowed are those that were in flight
// when the server was killed, and were then resent.
func (r *clientRun) checkEntries() (ids []string) {
	r.t.Helper()
	all, err := r.c.XRange(r.t.Context(), "jobs", "-", "+").Result()
	if err != nil {
		r.t.Fatal(err)
	}
	acknowledged := map[string]string{}
	for _, a := range r.added {
		acknowledged[a[1]] = a[0]
	}
	for _, entry := range all {
		ids = append(ids, entry.ID)
		n := entry.Values["n"].(string)
		want, ok := acknowledged[entry.ID]
		delete(acknowledged, entry.ID)
		switch {
		case ok && want != n:
			r.t.Errorf("entry %s holds %s, acknowledged was %s", entry.ID, n, want)
		case !ok && !r.inDoubt[n]:
			r.t.Errorf("entry %s with %s was never acknowledged", entry.ID, n)
		case !ok:
			delete(r.inDoubt, n) // at most one extra copy is allowed
		}
	}
	if len(acknowledged) > 0 {
		r.t.Errorf("acknowledged, but missing: %v", acknowledged)
	}
	return ids
}

// checkGroup checks that all entries were read and acknowledged.
func (r *clientRun) checkGroup(entries int) {
	r.t.Helper()
	groups, err := r.c.XInfoGroups(r.t.Context(), "jobs").Result()
	if err != nil || len(groups) != 1 {
		r.t.Fatalf("XINFO GROUPS: %v, %v", groups, err)
	}
	g := groups[0]
	if g.Name != "crew" || g.Consumers != 3 || g.Pending != 0 || g.Lag != 0 || g.EntriesRead != int64(entries) {
		r.t.Errorf("the group in the end: %+v, with %d entries", g, entries)
	}
}

// checkTransactions checks that both rounds succeeded, with one conflict each.
func (r *clientRun) checkTransactions() {
	r.t.Helper()
	ledger, err := r.c.XRange(r.t.Context(), "{total}ledger", "-", "+").Result()
	if err != nil || len(ledger) != 2 {
		r.t.Fatalf("the ledger: %v, %v", ledger, err)
	}
	node.CheckResult(r.t, "transactions", r.got.Transactions, nil, []tx{{10, ledger[0].ID, true}, {21, ledger[1].ID, true}})
	node.CheckResult(r.t, "the sum", node.MustDo(r.t, r.c, "GET", "total"), nil, any("22"))
}
