package replication

import (
	"encoding/binary"

	"github.com/millrace-io/millrace/replication/entry"
	"github.com/millrace-io/millrace/resp/wire"
)

// Watched is a key that must not have changed for a transaction to run.
type Watched = entry.Watched

// appendLogged encodes the requests that may change the state. The commands of a transaction follow the transaction itself.
func appendLogged(b []byte, reqs []*Request, inside bool) []byte {
	for _, r := range reqs {
		if !r.logged() {
			continue
		}
		if r.Run != nil {
			b = append(b, r.Run.records...)
			continue
		}
		e := r.record()
		if inside {
			e.Stops = r.Step.Has(Stops)
		} else {
			e.Forwarded = r.Forwarded
		}
		if r.Exec == nil {
			b = e.AppendTo(b)
			continue
		}
		e.Transaction = &entry.Transaction{Watch: r.Watch, Commands: uint64(countLogged(r.Exec)), Continues: r.Step.Has(continues)}
		b = appendLogged(e.AppendTo(b), r.Exec, true)
	}
	return b
}

// record returns the fields that every logged request has.
func (r *Request) record() entry.Request {
	return entry.Request{RESP3: r.Proto == wire.RESP3, Woken: r.Woken, Internal: r.Kind == Internal, Slots: r.SlotsVersion, DB: r.DB, Args: r.Args, Note: r.Note}
}

func countLogged(reqs []*Request) (n int) {
	for _, r := range reqs {
		if r.logged() {
			n += r.count()
		}
	}
	return n
}

// size returns an upper bound for the size of r in a log entry. The result is cached, because several steps need it.
func (r *Request) size() int64 {
	if r.bytes == 0 {
		r.bytes = r.measure()
	}
	return r.bytes
}

func (r *Request) measure() int64 {
	if r.Run != nil {
		return int64(len(r.Run.records))
	}
	n := int64(entry.SizeOf(r.Args, r.Note, r.Watch))
	if r.SlotsVersion != 0 {
		n += binary.MaxVarintLen64
	}
	if r.Forwarded != nil {
		n += entry.ForwardedSize
	}
	for _, c := range r.Exec {
		n += c.size()
	}
	return n
}

// decodeRequest reads the next request of a batch, with the commands of a transaction, and appends it to reqs.
func decodeRequest(reqs []*Request, from *entry.Batch) ([]*Request, error) {
	r := reuse(&reqs)
	e := entry.Request{Args: r.Args}
	if err := from.Next(&e); err != nil {
		return reqs, err
	}
	r.Args, r.SlotsVersion, r.DB, r.Note, r.Woken, r.Proto = e.Args, e.Slots, e.DB, e.Note, e.Woken, wire.RESP2
	r.Forwarded = e.Forwarded
	if e.RESP3 {
		r.Proto = wire.RESP3
	}
	if e.Internal {
		r.Kind = Internal
	}
	if e.Stops {
		r.Step = Stops
	}
	if e.Transaction == nil {
		return reqs, nil
	}
	if e.Transaction.Continues {
		r.Step = continues
	}
	r.Watch, r.Exec = e.Transaction.Watch, []*Request{}
	for range e.Transaction.Commands {
		var err error
		if r.Exec, err = decodeRequest(r.Exec, from); err != nil {
			return reqs, err
		}
		c := r.Exec[len(r.Exec)-1]
		c.InExec, c.Forwarded = !c.Step.Has(Stops), r.Forwarded
	}
	return reqs, nil
}

// reuse extends reqs by one request, reusing the request in the slice's spare capacity if there is one.
func reuse(reqs *[]*Request) *Request {
	n := len(*reqs)
	if n < cap(*reqs) {
		*reqs = (*reqs)[:n+1]
		if old := (*reqs)[n]; old != nil {
			*old = Request{Args: old.Args[:0]}
			return old
		}
		(*reqs)[n] = &Request{}
		return (*reqs)[n]
	}
	*reqs = append(*reqs, &Request{})
	return (*reqs)[n]
}
