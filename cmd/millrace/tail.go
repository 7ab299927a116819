package main

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/cmd/millrace/tail"
	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/streams"
)

func newTail() *cobra.Command {
	c := newClientCommand("tail stream", "Print or follow the entries of a stream",
		"  millrace tail orders -f --since 10m --filter 'type=order.*.paid'\n  millrace tail orders --all | millrace produce copy")
	c.Long = "Print the last ten entries of a stream, or all since a time. In a pipe they are\n" +
		"JSON Lines. A time is 10m, 14:32, \"yesterday 14:00\", an entry ID, and so on.\n\n" +
		"After a reconnect, --follow resumes where it stopped. It prints a warning if\n" +
		"entries may have been trimmed, or tombstones compacted, before it could read\n" +
		"them."
	o := tail.Options{Range: client.Whole(""), Last: -1}
	flags := c.own.Flags
	flags.VarP(numberFlag(&o.Last, 0, math.MaxInt), "last", "n", "print only this many of the newest entries")
	all := flags.Bool("all", false, "print all entries")
	flags.Var(positionFlag(&o.From, 0), "since", "start at this time")
	flags.Var(positionFlag(&o.To, math.MaxUint64), "until", "stop after this time")
	filters := flags.StringArray("filter", nil, "print only entries that match `field=pattern`; can be repeated")
	flags.BoolVarP(&o.Follow, "follow", "f", false, "wait for new entries, through any outage")
	format := c.addEntryFormat()
	return c.runs(func(args []string) (err error) {
		o.Filter, err = c.parseFilter(*filters)
		if err := cmp.Or(err, c.exclude("follow", "until"), c.exclude("all", "last")); err != nil {
			return err
		}
		if o.From == streams.MaxID {
			o.From, o.Last = streams.ID{}, 0
		}
		if o.To.Less(o.From) {
			return usageError{errors.New("--until is before --since")}
		}
		byDefault := o.Last < 0 && !*all && !c.Flags().Changed("since")
		if byDefault {
			o.Last = 10
		}
		o.Stream, o.Format = args[0], format()
		return c.connected(func(s *client.Session) error {
			if o.Follow {
				c.outlastOutages(s)
			}
			limited, err := tail.Run(c.Context(), s, o, c.OutOrStdout())
			if err == nil && limited && byDefault && !isTerminal(c.OutOrStdout()) {
				c.notify("Printed only the last 10 entries: pass --all for all.")
			}
			return err
		})
	})
}

func (c *clientCommand) parseFilter(words []string) (*filter.Filter, error) {
	pairs, err := splitPairs(words)
	if len(pairs) == 0 {
		return nil, err
	}
	var terms []filter.Term
	for pair := range slices.Chunk(pairs, 2) {
		term := filter.Term{Field: pair[0], Pattern: pair[1]}
		if term.HasStarInWord() {
			c.notify(fmt.Sprintf("Note: in %q, %s.", term.Pattern, filter.StarAdvice))
		}
		terms = append(terms, term)
	}
	f, err := filter.New(terms)
	if err != nil {
		return nil, usageError{fmt.Errorf("--filter: %w", err)}
	}
	return f, nil
}
