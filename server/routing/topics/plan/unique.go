package plan

import (
	"errors"
	"slices"
)

// maxRounds bounds KeepOne while other senders keep moving the schedule.
const maxRounds = 16

var errContended = errors.New("other clients keep sending it with different KEY values")

// Copies accesses the scheduled entries of one name in the shards of a topic.
type Copies interface {
	// Find returns the shards that have the name, in ascending order.
	Find() ([]int, error)
	// Add schedules the sender's entry in its shard.
	Add() error
	Cancel(shards []int) error
}

// KeepOne cancels all copies of a recurring schedule but one, and returns the shard of that one, or -1
// if another sender or XQ.CANCEL has removed them all. outdated lists the other shards that had the
// name before the caller added its copy.
//
// The copy in the lowest shard that is not outdated is kept. Copies have no version, so two concurrent
// senders can each consider the other's copy outdated, and cancel both. A sender therefore checks again
// after a cancellation, and adds its copy again if none remains. This is unsafe for one-off entries:
// an entry that has become due is also missing, and would be added twice.
func KeepOne(copies Copies, outdated []int) (winner int, err error) {
	isCurrent := func(shard int) bool { return !slices.Contains(outdated, shard) }
	for round := range maxRounds {
		found, err := copies.Find()
		switch {
		case err != nil:
		case len(found) == 1:
			return found[0], nil
		case len(found) > 1:
			kept := max(slices.IndexFunc(found, isCurrent), 0)
			err = copies.Cancel(slices.Delete(found, kept, kept+1))
		case round == 0:
			return -1, nil
		default:
			err = copies.Add()
		}
		if err != nil {
			return -1, err
		}
		outdated = nil
	}
	return -1, errContended
}
