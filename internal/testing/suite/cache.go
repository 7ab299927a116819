package suite

import (
	"cmp"
	"os"
)

// CacheDir returns the directory that keeps installed tools and the binaries of releases between runs.
func CacheDir() string {
	return cmp.Or(os.Getenv("XDG_CACHE_HOME"), os.Getenv("HOME")+"/.cache") + "/millrace-trials"
}
