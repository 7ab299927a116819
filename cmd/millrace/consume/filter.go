package consume

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/state/groupfilter"
)

// CheckFilter returns an error if Options.Filter would change the filter of a group that is in use.
func CheckFilter(ctx context.Context, s *client.Session, o Options) error {
	if o.Filter == nil {
		return nil
	}

	group, err := s.XQ(ctx).Group(o.Stream, o.Group)
	switch {
	case errcode.IsUnknown(err), errcode.Is(err, errcode.NoSuchKey, errcode.NoGroup, errcode.NoPerm):
		return nil // joining the group creates it, or reports the error
	case err != nil || !groupfilter.Conflicts(group, o.Filter):
		return err
	}
	return fmt.Errorf("group %q is in use with %s, and --filter would change that for all its workers: "+
		"give this worker its own --group, or pass --replace-filter", o.Group, groupfilter.Describe(group))
}

// returnForeign returns the jobs that do not match the worker's filter to the group, and leaves the
// rest. If the group has the worker's filter, such jobs were pending before it was set, and must run.
func (w *worker) returnForeign(ctx context.Context, entries []client.Entry) (rest []client.Entry, _ error) {
	isForeign := func(e client.Entry) bool { return len(e.Fields) > 0 && !w.Filter.Matches(e.Fields) }
	if !slices.ContainsFunc(entries, isForeign) {
		return entries, nil
	}

	group, err := w.reads.XQ(ctx).Group(w.Stream, w.Group)
	if errcode.Is(err, errcode.NoPerm) || groupfilter.Equal(group, w.Filter) {
		return entries, nil
	}
	if err != nil {
		return nil, err
	}

	w.warnOfFilter.Do(func() {
		w.notify("Warning: the group now has %s. This worker returns the jobs that do not match its --filter.", groupfilter.Describe(group))
	})

	// The server delivers the rest of a batch again, so the later jobs must not run now either.
	first := slices.IndexFunc(entries, isForeign)
	for _, e := range entries[first:] {
		var reason *Failure
		if isForeign(e) {
			// The delay is random, so that the jobs do not all come due while the right worker is busy.
			reason = &Failure{Text: "returned: it does not match the worker's filter", returnFor: time.Second + rand.N(time.Second)}
		}
		if err := w.protocol().giveBack(ctx, &e, reason); err != nil {
			return nil, err
		}
	}
	return entries[:first], nil
}
