package release

import "runtime/debug"

// Version is the release of this program, or with -dev the release that it will become.
const Version = "0.4.0-dev"

// Commit returns the commit that the program was built from, as the Go toolchain recorded it; empty
// if it did not.
func Commit() string { return recorded("vcs.revision") }

// CommitDate returns when that commit was made, as 2026-12-21T09:00:00Z; empty if it is not known.
func CommitDate() string { return recorded("vcs.time") }

func recorded(key string) string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	for _, s := range info.Settings {
		if s.Key == key {
			return s.Value
		}
	}
	return ""
}
