package readtoken

import (
	"errors"
	"slices"
	"strings"
)

// Scope is what a token permits: either streams or jobs.
type Scope struct {
	Streams  []string `json:"streams,omitempty"`
	Prefixes []string `json:"stream_prefixes,omitempty"`
	// The claim is not named jobs, which the existing tokens of an application may use for its own purposes.
	Jobs []Job `json:"stream_jobs,omitempty"`
}

// Job identifies a job in a work queue.
type Job struct {
	Stream string `json:"stream"`
	Group  string `json:"group"`
	ID     string `json:"id"` // of an entry, such as 5-0, or else the name of a schedule
}

func (j Job) incomplete() bool { return j.Stream == "" || j.Group == "" || j.ID == "" }

// Permits reports whether the entries of a stream are in the scope.
func (s *Scope) Permits(stream string) bool {
	return slices.Contains(s.Streams, stream) ||
		slices.ContainsFunc(s.Prefixes, func(prefix string) bool { return strings.HasPrefix(stream, prefix) })
}

// PermitsJob reports whether the state, progress and result of a job are in the scope.
func (s *Scope) PermitsJob(j Job) bool { return slices.Contains(s.Jobs, j) }

// names returns all names and prefixes.
func (s *Scope) names() []string {
	names := slices.Concat(s.Streams, s.Prefixes)
	for _, j := range s.Jobs {
		names = append(names, j.Stream, j.Group)
	}
	return names
}

func (s *Scope) check() error {
	switch streams := len(s.Streams) + len(s.Prefixes); {
	case streams+len(s.Jobs) == 0:
		return errors.New("the read token names no stream or job: set the claim streams, stream_prefixes or stream_jobs")
	case streams > 0 && len(s.Jobs) > 0:
		return errors.New("the read token names both jobs and whole streams: with stream_jobs, omit streams and stream_prefixes")
	case slices.Contains(s.Prefixes, ""):
		return errors.New("the read token has an empty prefix, which would permit every stream: use a longer one")
	case slices.ContainsFunc(s.Jobs, Job.incomplete):
		return errors.New("the read token has an incomplete job: each needs a stream, a group, and an id, which is that of its entry or the name of its schedule")
	}
	return nil
}
