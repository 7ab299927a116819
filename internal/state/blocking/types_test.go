package blocking_test

import (
	"bytes"
	"slices"
	"testing"

	"github.com/millrace-io/millrace/internal/state/blocking"
)

func TestSignalSelectsTheFirstWaiterOfEachSetThatAcceptsItsType(t *testing.T) {
	r, key := blocking.NewRegistry(), blocking.Key{Name: "jobs"}
	for _, types := range []string{"a", "a b", "b a a", "", "ab"} {
		wait := blocking.Wait{Keys: []blocking.Key{key}, Group: "g", Addressed: true, Types: blocking.NewTypeSet(bytes.Fields([]byte(types)))}
		r.Add(&blocking.Waiter{Wait: wait, Owner: types})
	}

	for jobType, want := range map[string][]string{"a": {"a", "a b", ""}, "b": {"a b", ""}, "c": {""}, "": {"a", "a b", "", "ab"}} {
		var got []string
		scope := blocking.AddressedTo(blocking.Address{Group: "g"}).ForType(jobType)
		r.EachFirst(blocking.Signal{Key: key, Scope: scope}, func(w *blocking.Waiter) { got = append(got, w.Owner.(string)) })
		if !slices.Equal(got, want) {
			t.Errorf("type %q: got the waiters for %q, want %q", jobType, got, want)
		}
	}
}
