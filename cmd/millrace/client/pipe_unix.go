//go:build unix

package client

import (
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// CheckPipe returns the error that a write would, if out is a pipe without a reader.
func CheckPipe(out io.Writer) error {
	file, ok := out.(*os.File)
	if !ok {
		return nil
	}
	polled := []unix.PollFd{{Fd: int32(file.Fd()), Events: unix.POLLOUT}}
	if _, err := unix.Poll(polled, 0); err != nil || polled[0].Revents&(unix.POLLERR|unix.POLLHUP) == 0 {
		return nil
	}
	return &os.PathError{Op: "write", Path: file.Name(), Err: unix.EPIPE}
}
