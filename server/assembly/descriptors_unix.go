//go:build unix

package assembly

import (
	"math"
	"syscall"
)

// maxDescriptors returns the process's limit on open files. At startup, Go raises the soft limit to the hard limit.
func maxDescriptors() uint64 {
	var l syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &l) != nil {
		return math.MaxUint64
	}
	return uint64(l.Cur)
}
