//go:build !linux

package client

import "os"

// isRead reports whether the reader of a pipe has taken all that was written. macOS reports the unread
// bytes as the pipe's size. Where the size is always 0, a job counts as taken once it is written.
func isRead(file *os.File) bool {
	info, err := file.Stat()
	return err != nil || info.Size() == 0
}
