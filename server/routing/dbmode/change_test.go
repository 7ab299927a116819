package dbmode_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/routing/dbmode"
)

// node leads three partitions. Its steps are the commands that they run, counted from 1.
type node struct {
	states [3]*keyspace.State
	step   int
	fails  func(step int) bool
}

func newNode(fails func(step int) bool) (*node, *dbmode.Coordinator) {
	n := &node{states: [3]*keyspace.State{keyspace.New(1), keyspace.New(1), keyspace.New(1)}, fails: fails}
	return n, dbmode.New(n, nil, slog.New(slog.DiscardHandler))
}

func (n *node) Sharding() *keyspace.Sharding { return n.states[0].Sharding() }
func (n *node) UpNodes() []uint64            { return nil }

func (n *node) Replicas() (all []dbmode.Replica) {
	for _, state := range n.states {
		all = append(all, dbmode.Replica{Sharding: state.Sharding(), Leads: true})
	}
	return all
}

func (n *node) RunInFirst(_ context.Context, db int, args [][]byte) ([]byte, error) {
	err := n.run(0, db, args)
	m := n.Sharding().Of(db)
	return fmt.Appendf(nil, "+%d %t\r\n", m.Version, m.Unsharded), err
}

func (n *node) RunInAll(_ context.Context, db int, args [][]byte) error {
	return errors.Join(n.run(0, db, args), n.run(1, db, args), n.run(2, db, args))
}

func (n *node) run(partition, db int, args [][]byte) error {
	n.step++
	if n.fails(n.step) {
		return errors.New("ERR failed")
	}
	if string(args[0]) == commands.ModeCheck {
		return nil
	}
	m, err := commands.ParseMode(fmt.Appendf(nil, "+%s %s", args[1], args[2]))
	keyspace.SetMode(n.states[partition].DB(db), m)
	return err
}

func TestPartitionsAgreeAfterAFailureAtAnyStep(t *testing.T) {
	aborted, committed := keyspace.Mode{Version: 2}, keyspace.Mode{Version: 2, Unsharded: true}
	for _, row := range []struct {
		name        string
		first, last int  // the steps at which the failure may occur
		dies        bool // all later steps of the coordinator fail too
		reply       string
		want        keyspace.Mode
	}{
		{"read or check fails", 1, 4, false, "ERR", keyspace.Mode{}},
		{"prepare fails", 5, 8, false, "ERR", aborted},
		{"dies before the prepare", 5, 5, true, "UNCERTAIN", keyspace.Mode{}},
		{"dies before the decision", 6, 9, true, "UNCERTAIN", aborted},
		{"dies after the decision", 10, 12, true, "UNCERTAIN", committed},
		{"no failure", 13, 13, true, "<nil>", committed},
	} {
		for at := row.first; at <= row.last; at++ {
			synctest.Test(t, func(t *testing.T) {
				n, c := newNode(func(step int) bool { return step == at || row.dies && step > at })
				err := c.Change(t.Context(), 0, true)
				n.fails = func(int) bool { return false }
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
				defer cancel()
				c.Notify()
				c.Run(ctx)
				for i, state := range n.states {
					if got := state.Sharding().Of(0); got != row.want || !strings.HasPrefix(fmt.Sprint(err), row.reply) {
						t.Errorf("%s, step %d: %v, and partition %d has %#v", row.name, at, err, i, got)
					}
				}
			})
		}
	}
}

func TestSwapAndChangeExcludeEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, c := newNode(func(int) bool { return false })
		end, err := c.BeginSwap(0)
		must.OK(t, err)
		if err := c.Change(t.Context(), 0, true); !strings.Contains(fmt.Sprint(err), "SWAPDB") {
			t.Errorf("a change during a stalled swap: %v", err)
		}
		changed := make(chan error)
		go func() { changed <- c.Change(t.Context(), 0, true) }()
		synctest.Wait()
		if _, err := c.BeginSwap(0); !errors.Is(err, commands.ErrModeChanging) || n.Sharding().Of(0).Changing() {
			t.Errorf("a swap while a change waits: %v, in mode %#v", err, n.Sharding().Of(0))
		}
		end()
		must.OK(t, <-changed)
		_, err = c.BeginSwap(0)
		must.OK(t, err)
	})
}
