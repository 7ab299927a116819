package vfs

import (
	"errors"
	"time"
)

// dropStep is how many bytes of a file are freed at a time, and dropPause is the pause in which the disk serves other requests. On
// ext4 with discard, a synced 4 KiB write took up to 45 ms while 64 MiB were freed at once, and 1 ms while they were freed in steps.
const (
	dropStep  = 4 << 20
	dropPause = 5 * time.Millisecond
)

// Drop gradually frees the blocks of an unlinked file, then closes it. Freeing them all at once would delay the syncs of other files.
// The file must not be used afterwards. If the process exits before Drop finishes, the system frees the rest.
// A file that has another link is only closed.
func Drop(f File) error {
	if Links(f) > 0 {
		return f.Close()
	}
	size, err := f.Size()
	for size > dropStep && err == nil {
		size -= dropStep
		err = f.Truncate(size)
		time.Sleep(dropPause)
	}
	return errors.Join(err, f.Close())
}
