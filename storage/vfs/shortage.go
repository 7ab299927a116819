package vfs

import (
	"errors"
	"syscall"
	"time"
)

const (
	// shortageTimeout is how long an operation waits for a file descriptor or for memory.
	shortageTimeout  = time.Minute
	maxShortagePause = 50 * time.Millisecond
)

// IsShortage reports whether an operation failed for lack of file descriptors or kernel memory. Such
// an error says nothing about the file.
func IsShortage(err error) bool { return lacksDescriptors(err) || errors.Is(err, syscall.ENOMEM) }

func lacksDescriptors(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

// retryWhile repeats an operation while its error is temporary, for at most shortageTimeout.
func retryWhile[T any](temporary func(error) bool, op func() (T, error)) (T, error) {
	result, err := op()
	pause := time.Millisecond
	for waited := time.Duration(0); err != nil && temporary(err) && waited < shortageTimeout; waited += pause {
		pause = min(2*pause, maxShortagePause)
		time.Sleep(pause)
		result, err = op()
	}
	return result, err
}
