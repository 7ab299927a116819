package replication

import "github.com/millrace-io/millrace/resp/wire"

// runExec runs a transaction at its position in the log: all of its commands, or none if a watched key has changed. A failing command
// does not roll back the others.
func (a *application) runExec(r *Request) {
	if reply := a.p.state.rejects(r, a.time); reply != nil {
		a.keep(r, NotRun, reply)
		if r.To != nil {
			r.To.Fill(NotRun, reply)
		}
		return
	}
	begin := len(a.notes.list)
	a.exec = r
	for i := 0; i < len(r.Exec); {
		i = a.runFrom(r.Exec, i)
	}
	a.exec = nil
	reply := wire.AppendSimple(a.p.applier.scratch.reply[:0], "OK")
	a.keep(r, Ran, reply)
	a.notes.answerExec(r.To, begin, reply)
}
