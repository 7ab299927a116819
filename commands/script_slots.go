package commands

import "github.com/millrace-io/millrace/internal/state/keyspace"

// ScriptSlots is notified of the hash slots that a script accesses if they go beyond those of its declared keys. It must be safe for
// concurrent use.
type ScriptSlots interface {
	CountsScripts() bool
	// NoteScript receives the lowest and the highest slot that one run of a script used. name is its SHA-1, or the function.
	NoteScript(name string, db int, low, high uint16)
}

// ReportScriptSlots sets the receiver of slot reports. It must be called before anything is applied.
func (m *Machine) ReportScriptSlots(to ScriptSlots) { m.scripts.slots = to }

// slotRange is the smallest range that covers a set of slots. The zero value is empty.
type slotRange struct{ first, end uint16 }

func (s *slotRange) add(slot uint16) {
	if s.end == 0 {
		s.first = slot
	}
	s.first, s.end = min(s.first, slot), max(s.end, slot+1)
}

func (s *slotRange) addKeys(mode keyspace.Mode, keys []Key, args [][]byte) {
	for _, k := range keys {
		if !k.spec.routedOnly {
			s.add(mode.Slot(args[k.Index]))
		}
	}
}

func (r *scriptRun) countsSlots() bool {
	to := r.call.scripts.slots
	return to != nil && to.CountsScripts()
}

// reportSlots reports the slots of a script that has used a key outside the range of its declared keys.
func (r *scriptRun) reportSlots() {
	if r.used.end == 0 {
		return
	}
	var declared slotRange
	declared.addKeys(modeOf(r.call), new(Keys).Of(r.call.Command, r.call.Args), r.call.Args)
	if declared.end == 0 {
		declared.add(0) // a script without keys runs in the partition of slot 0
	}
	all := declared
	all.add(r.used.first)
	all.add(r.used.end - 1)
	if all != declared {
		r.call.scripts.slots.NoteScript(r.script.hash, r.db, all.first, all.end-1)
	}
}
