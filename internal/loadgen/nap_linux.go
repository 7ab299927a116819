package loadgen

import (
	"time"

	"golang.org/x/sys/unix"
)

func nap(d time.Duration) {
	t := unix.NsecToTimespec(int64(d))
	_ = unix.Nanosleep(&t, nil) // the loop checks the time again if it wakes early
}
