package overview

import "slices"

// Judge fills in the sentence and the list from the figures of the report.
func (r *Report) Judge() {
	r.Look = []Item{}
	for _, look := range []func(){r.lookAtLeaders, r.lookAtWrites, r.lookAtNodes, r.lookAtPartitions, r.lookAtSettings, r.lookAtBackups, r.lookAtArchive, r.lookAtGroups, r.lookAtMove, r.lookAtLetters} {
		look()
	}
	sorted(r.Look)
	r.Sentence = r.sentence()
	if r.Archive().Follows() && len(r.Look) > 0 && r.Look[0].Kind != StandbyLate {
		r.Sentence = "This is a standby. " + r.Sentence
	}
}

// sentence is the first finding, and that groups are late if it is about something else.
func (r *Report) sentence() string {
	late := r.of(Late)
	switch {
	case len(r.Look) == 0 && r.Archive().Follows():
		return "All is well: this is a " + r.Archive().Brief() + "."
	case len(r.Look) == 0 && r.InAll == 0:
		return "Millrace is ready for its first entry."
	case len(r.Look) == 0:
		return "All is well: " + r.well() + "."
	case len(late) == 0:
		return r.Look[0].About + " " + r.Look[0].Says + "."
	}
	worst := late[0].About + " " + r.Group(late[0].Database, late[0].Stream, late[0].Group).Why()
	count, least := r.Late()
	switch first := r.Look[0]; {
	case first.Kind != Late && count == 1:
		return first.About + " " + first.Says + ", and " + worst + "."
	case first.Kind != Late:
		return first.About + " " + first.Says + ", and " + r.KeepUp() + "."
	case count == 1:
		return worst + "."
	}
	return worst + ", and " + least + Count(count-1, "other group is", "other groups are") + " late."
}

// well says what is well when there is no finding. That clients can write is said only if all nodes have told so.
func (r *Report) well() string {
	if slices.ContainsFunc(r.Nodes, func(n Node) bool { return n.Writes.State != WritesReady }) {
		return r.KeepUp()
	}
	return "clients can write, and " + r.KeepUp()
}

// KeepUp says whether the groups keep up: "all 212 groups keep up", "3 groups are late".
func (r *Report) KeepUp() string {
	if late, least := r.Late(); late > 0 {
		return least + Count(late, "group is", "groups are") + " late"
	}
	switch groups, known := r.groups(); {
	case !known:
		return "every group keeps up"
	case groups == 0:
		return "there is no group yet"
	case groups == 1:
		return "the only group keeps up"
	default:
		return "all " + Number(int64(groups)) + " groups keep up"
	}
}

// groups counts the groups of all streams. It is known if the report has all streams.
func (r *Report) groups() (n int, known bool) {
	for i := range r.Streams {
		n += r.Streams[i].InAll
	}
	return n, len(r.Streams) == r.InAll
}

// Late counts the late groups. least is "at least " if the report does not have all of them: it begins with the streams
// that have late groups, and a stream with its late groups.
func (r *Report) Late() (n int, least string) {
	for i := range r.Streams {
		s := &r.Streams[i]
		late := 0
		for j := range s.Groups {
			if s.Groups[j].Late {
				late++
			}
		}
		if late > 0 && late == len(s.Groups) && late < s.InAll || i == len(r.Streams)-1 && late > 0 && len(r.Streams) < r.InAll {
			least = "at least "
		}
		n += late
	}
	return n, least
}

// MayLose says which acknowledged changes a power cut may take; "": none.
func (r *Report) MayLose() string {
	for i := range r.Nodes {
		switch r.Nodes[i].Fsync {
		case "everysec":
			return "An OK does not wait for the disk: a power cut may take the changes of the last second."
		case "no":
			return "An OK does not wait for the disk: a power cut may take the last changes."
		}
	}
	return ""
}
