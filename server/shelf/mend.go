package shelf

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/millrace-io/millrace/storage/packs"
)

// mendEvery is how often the shelf looks for files that have vanished, and asks again for packs that it did not get.
const mendEvery = 5 * time.Second

// Mend writes the packs anew that are lacking or damaged, with the bytes of other nodes, and replaces their files, until ctx ends.
// The states must have been restored.
func (s *Shelf) Mend(ctx context.Context) {
	m := mender{Shelf: s, examined: map[uint64]bool{}}
	tick := time.NewTicker(mendEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.faults.found:
		case <-tick.C:
			m.lookForFiles()
		}
		if s.faults.count() == 0 {
			clear(m.examined)
			m.failed = ""
		} else if err := m.mend(ctx); ctx.Err() == nil {
			m.report(err)
		}
	}
}

type mender struct {
	*Shelf
	examined map[uint64]bool // the damaged files that were read through
	failed   string          // the error that was logged last
}

func (m *mender) lookForFiles() {
	gone, _ := m.store.Vanished() // after an error the next look may succeed
	for _, f := range gone {
		m.noteDamage(damage{file: f.Number}, fmt.Errorf("%s is gone", f.Path))
	}
}

func (m *mender) report(err error) {
	if err != nil && err.Error() != m.failed {
		m.failed = err.Error()
		m.logger.Error("old entries can't be mended", "err", err)
	}
}

func (m *mender) mend(ctx context.Context) error {
	m.examine(ctx)
	var keys []packs.Key
	for _, d := range m.faults.list() {
		if d.pack != nil {
			keys = append(keys, d.pack.Key())
		}
	}
	// In the order in which they were made, so that trims free whole files.
	slices.SortFunc(keys, func(a, b packs.Key) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Index, b.Index), cmp.Compare(a.Count, b.Count))
	})
	if len(keys) > 0 && len(m.others.Reachable()) == 0 {
		return nil // the log says already that the node is alone
	}
	err := m.bringAll(ctx, keys)
	for number := range m.examined {
		err = errors.Join(err, m.store.Condemn(number))
	}
	m.forgetGone()
	signal(m.swept)
	return err
}

// examine finds the other packs that a damaged file has lost.
func (m *mender) examine(ctx context.Context) {
	for _, d := range m.faults.list() {
		number := d.file
		if d.pack != nil {
			number = d.pack.FileOf()
		}
		if number == 0 || m.examined[number] || ctx.Err() != nil {
			continue
		}
		m.examined[number] = true
		m.faults.add(damage{file: number}) // it counts until it is replaced
		for _, r := range m.store.Unreadable(number) {
			m.faults.add(damage{pack: r})
		}
	}
}

func (m *mender) bringAll(ctx context.Context, keys []packs.Key) error {
	lost := 0
	for rest := keys; len(rest) > 0; {
		tried, nowhere, err := m.bring(ctx, rest, 0, false)
		if err != nil {
			return err
		}
		rest, lost = rest[tried:], lost+nowhere
	}
	if lost < len(keys) {
		m.logger.Info("mended old entries with those of other nodes", "packs", len(keys)-lost)
	}
	if lost > 0 {
		return fmt.Errorf("%d packs can't be read, and %w", lost, errNowhere)
	}
	return nil
}
