package xqreply

import (
	"encoding/json"

	"github.com/millrace-io/millrace/internal/jsonbytes"
	"github.com/millrace-io/millrace/internal/redisconn"
)

// Attempt is a failed attempt of a job.
type Attempt struct {
	Ended           int64 // Unix ms
	Consumer, Error string
}

func attemptsIn(rows []any) (all []Attempt) {
	for _, row := range rows {
		var a Attempt
		_ = redisconn.Scan(redisconn.Value(row), &a.Ended, &a.Consumer, &a.Error) // the node has formatted it
		all = append(all, a)
	}
	return all
}

// SplitDeadLetter splits the alternating names and values of a dead letter into those of its job, the
// eight fields of the failure report, and the attempts that are listed between the two.
func SplitDeadLetter(fields [][]byte) (job, report [][]byte, attempts []Attempt) {
	own := max(len(fields)-2*8, 0)
	job, report = fields[:own], fields[own:]
	var listed []struct {
		Time            int64
		Consumer, Error jsonbytes.Text
	}
	if own <= 2 || string(job[own-2]) != "dead-attempts" || json.Unmarshal(job[own-1], &listed) != nil || len(listed) == 0 {
		return job, report, nil
	}
	for _, a := range listed {
		attempts = append(attempts, Attempt{a.Time, string(a.Consumer), string(a.Error)})
	}
	return job[:own-2], report, attempts
}
