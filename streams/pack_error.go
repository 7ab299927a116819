package streams

import (
	"errors"
	"fmt"
)

// ErrNoPlace is the cause of a PackError for a restored pack that was never shelved.
var ErrNoPlace = errors.New("it is in no file")

// PackError says that the bytes of a pack can't be read. The methods of a Stream and of a Cursor panic with it, so that no
// caller can take such a pack for an empty one. A stream that was being changed must not be used afterwards.
type PackError struct {
	Number PackNumber
	Err    error
}

func (e *PackError) Error() string {
	return fmt.Sprintf("old entries can't be read: pack %v: %v", e.Number, e.Err)
}

func (e *PackError) Unwrap() error { return e.Err }

// Catch turns a panic with a *PackError into an error. A function that reads a stream with packs defers it.
func Catch(err *error) {
	switch v := recover().(type) {
	case nil:
	case *PackError:
		*err = v
	default:
		panic(v)
	}
}
