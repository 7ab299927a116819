package commands

import (
	"fmt"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/scheduled"
	"github.com/millrace-io/millrace/streams"
)

// With SAMETYPE, XQ.SCHEDULE fails where it would replace a job of another type, or count as its duplicate.

// hasSameType reports whether XQ.SCHEDULE has the option that needs feature.DistinctJobs.
func hasSameType(args [][]byte) bool {
	end := FindWord(args, 3, "*")
	if end < 0 || FindWord(args[:end], 3, "sametype") < 0 || hasAfter(args) {
		return false
	}
	return readScheduleOptions(&optionReader{args: args[3:end]}, 0, feature.Newest).sameType
}

// CheckSameType returns the error of a valid XQ.SCHEDULE for a schedule with its name in another shard.
func CheckSameType(args [][]byte, other *scheduled.Entry) error {
	o, _ := parseSchedule(args, 0)
	return o.checkType(string(groups.TypeOf(other.Fields)), false)
}

// checkSameType returns an error if the name belongs to a job of another type. s may be nil.
func (o *scheduleOptions) checkSameType(c *Call, s *keyspace.StreamValue) error {
	if !o.sameType || s == nil {
		return nil
	}
	if old := s.Scheduled().Get(o.Name); old != nil {
		return o.checkType(string(groups.TypeOf(old.Fields)), false)
	}
	if !o.isRepeated(c, s) {
		return nil
	}

	for _, j := range namedJobs(c, s, o.Name) {
		if j.State == groups.JobCancelled || j.ID == o.except {
			continue
		}
		if j.Type == "" && j.Finished == 0 {
			j.Type = typeOfEntry(c, s, j.ID)
		}
		if err := o.checkType(j.Type, j.Finished != 0); err != nil {
			return err
		}
	}
	return nil
}

// checkType compares the type of the job that has the name. It is empty if there is none, or it is unknown.
func (o *scheduleOptions) checkType(other string, finished bool) error {
	if !o.sameType || other == "" || other == string(groups.TypeOf(o.Fields)) {
		return nil
	}
	advice := ", or cancel that job first"
	if finished {
		advice = " while that job is in the history"
	}
	return fmt.Errorf("ERR the name '%s' belongs to a job of type '%s': use another name%s", Quoted([]byte(o.Name)), Quoted([]byte(other)), advice)
}

// typeOfEntry returns "" for an entry that is deleted or unreadable.
func typeOfEntry(c *Call, s *keyspace.StreamValue, id streams.ID) string {
	if s.Lost(id, streams.PackEntries) {
		return ""
	}
	at := s.Range(id, id)
	if !at.Next() {
		return ""
	}
	return string(groups.TypeOf(at.AppendFields(c.scratch[:0])))
}
