package client

import (
	"os"

	"golang.org/x/sys/unix"
)

// isRead reports whether the reader of a pipe or a socket has taken all that was written.
func isRead(file *os.File) bool {
	fd := int(file.Fd())
	unread, err := unix.IoctlGetInt(fd, unix.SIOCOUTQ)
	if err != nil { // not a socket
		unread, _ = unix.IoctlGetInt(fd, unix.TIOCINQ) // 0 if the system cannot tell
		return unread == 0
	}
	// Closing a socket discards what is unread, but leaves an error until the next write.
	polled := []unix.PollFd{{Fd: int32(fd)}}
	_, err = unix.Poll(polled, 0)
	return err == nil && unread == 0 && polled[0].Revents&unix.POLLERR == 0
}
