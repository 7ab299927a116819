//go:build unix && !linux

package child

import "syscall"

// endWithParent has no equivalent outside Linux.
func endWithParent(*syscall.SysProcAttr) {}
