package release

import "runtime/debug"

// Version is the version of this program. With the suffix -dev it names the upcoming release.
const Version = "0.10.0-dev"

// Commit returns the commit that the program was built from, or "" if the Go toolchain did not record it.
func Commit() string { return recorded("vcs.revision") }

// CommitDate returns the time of that commit, such as 2026-12-21T09:00:00Z, or "" if it is unknown.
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
