package tracking

import (
	"slices"
	"strings"
)

// Options are a client's CLIENT TRACKING options.
type Options struct {
	// BCast enables broadcasting mode: the client is notified of all keys that start with one of Prefixes, or of all keys if Prefixes
	// is empty.
	BCast    bool
	Prefixes []string
	// With OptIn, only keys read immediately after CLIENT CACHING yes are tracked. With OptOut, all keys are tracked except those read
	// immediately after CLIENT CACHING no.
	OptIn, OptOut bool
	// NoLoop suppresses invalidations for the client's own writes.
	NoLoop bool
	// Redirect is the ID of the client that receives the invalidations instead, or 0.
	Redirect uint64
}

// Status is the state reported by CLIENT TRACKINGINFO.
type Status struct {
	On bool
	Options
	// Caching is true if CLIENT CACHING was the last command.
	Caching bool
	// Broken is true if the Redirect client no longer exists.
	Broken bool
}

// Start updates the status after tracking was enabled or reconfigured. New prefixes are added to the existing ones, and the other
// options are replaced.
func (s *Status) Start(o Options) {
	if !o.BCast {
		o.Prefixes = nil
	} else if len(o.Prefixes) == 0 {
		o.Prefixes = []string{""}
	}
	o.Prefixes = append(s.Prefixes[:len(s.Prefixes):len(s.Prefixes)], o.Prefixes...)
	slices.Sort(o.Prefixes)
	o.Prefixes = slices.Compact(o.Prefixes)
	*s = Status{On: true, Options: o, Caching: s.Caching}
}

// Overlapping finds two prefixes of which one starts with the other, which would cause duplicate invalidations. It returns the first
// prefix in wanted that overlaps a prefix in present or a later prefix in wanted. In the latter case provided is true.
func Overlapping(wanted, present []string) (prefix, other string, provided, found bool) {
	for i, p := range wanted {
		for _, q := range present {
			if strings.HasPrefix(p, q) || strings.HasPrefix(q, p) {
				return p, q, false, true
			}
		}
		for _, q := range wanted[i+1:] {
			if strings.HasPrefix(p, q) || strings.HasPrefix(q, p) {
				return p, q, true, true
			}
		}
	}
	return "", "", false, false
}
