//go:build unix

package vfs

import "syscall"

func (o *osFile) links() int {
	info, err := o.f.Stat()
	if err != nil {
		return 0
	}
	return int(info.Sys().(*syscall.Stat_t).Nlink)
}
