package vfs

import (
	"errors"
	"sync"
	"syscall"
	"time"
)

const (
	// transientTimeout is how long an open or a read is repeated after a transient error.
	transientTimeout = time.Minute
	// ioErrorTimeout is how long a file must return EIO before that error counts as permanent.
	ioErrorTimeout = 20 * time.Second
	// ioErrorMemory is the time without an EIO after which a file gets the whole timeout again.
	ioErrorMemory = time.Minute
	maxRetryPause = 50 * time.Millisecond
)

// IsTransient reports whether an operation timed out, or failed for lack of file descriptors or kernel
// memory. Such an error says nothing about the file.
func IsTransient(err error) bool {
	var timeout interface{ Timeout() bool }
	if errors.As(err, &timeout) && timeout.Timeout() {
		return true
	}
	return lacksDescriptors(err) || errors.Is(err, syscall.ENOMEM) || errors.Is(err, syscall.ENOBUFS)
}

func lacksDescriptors(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

// retryWhile repeats an operation while its error is temporary, for at most transientTimeout.
func retryWhile[T any](temporary func(error) bool, op func() (T, error)) (T, error) {
	result, err := op()
	pause := time.Millisecond
	for waited := time.Duration(0); err != nil && temporary(err) && waited < transientTimeout; waited += pause {
		pause = min(2*pause, maxRetryPause)
		time.Sleep(pause)
		result, err = op()
	}
	return result, err
}

// ioErrors tracks the files that return EIO. Only its duration tells an outage of the device from a bad
// sector, and the reads of a bad file must not each wait that long.
type ioErrors struct {
	mu     sync.Mutex // guards byPath
	byPath map[string]ioErrorPeriod
}

type ioErrorPeriod struct{ first, last time.Time }

// retryRead repeats an operation that changes nothing, while its error may be temporary.
func retryRead[T any](e *ioErrors, path string, op func() (T, error)) (T, error) {
	failed := false
	result, err := retryWhile(func(err error) bool {
		if !errors.Is(err, syscall.EIO) {
			return IsTransient(err)
		}
		failed = true
		return e.record(path) < ioErrorTimeout
	}, op)
	if failed && err == nil {
		e.forget(path)
	}
	return result, err
}

// record notes an EIO, and returns for how long the file has been failing.
func (e *ioErrors) record(path string) time.Duration {
	e.mu.Lock()
	defer e.mu.Unlock()
	now, period := time.Now(), e.byPath[path]
	if now.Sub(period.last) > ioErrorMemory {
		period.first = now
	}
	period.last = now
	if e.byPath == nil {
		e.byPath = map[string]ioErrorPeriod{}
	}
	e.byPath[path] = period
	return now.Sub(period.first)
}

func (e *ioErrors) forget(path string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.byPath, path)
}
