package streams

import (
	"errors"
	"fmt"
)

// ErrNoPlace is the cause of a PackError for a pack that was restored from a snapshot, but whose storage location was never set with
// Shelve.
var ErrNoPlace = errors.New("no pack file contains it")

// ErrTransient is wrapped by the error of a Place whose pack may be intact, but cannot be read now.
var ErrTransient = errors.New("the disk does not respond")

// PackError reports that a pack cannot be read. The methods of Stream and Cursor panic with it, so that no caller can mistake an
// unreadable pack for an empty one. If the panic interrupts a modification, the stream must not be used afterwards.
type PackError struct {
	Number PackNumber
	Err    error
}

func (e *PackError) Error() string {
	return fmt.Sprintf("cannot read cold entries: pack %v: %v", e.Number, e.Err)
}

func (e *PackError) Unwrap() error { return e.Err }

// Catch recovers from a panic with a *PackError and stores the error in *err. Defer it in functions that read a stream with packs.
func Catch(err *error) {
	switch v := recover().(type) {
	case nil:
	case *PackError:
		*err = v
	default:
		panic(v)
	}
}
