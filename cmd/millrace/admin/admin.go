package admin

import (
	"context"
	"fmt"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/xq/plan"
)

// Admin runs operations on one server.
type Admin struct {
	*client.Session
	// Confirm returns an error unless the user accepts an effect, such as "deletes 3 entries".
	Confirm func(effect string) error
	// Caution is like Confirm, for an effect that a script need not confirm.
	Caution func(effect string) error
}

// Done is the result of a change.
type Done struct {
	Message string `json:"message"`
	Entries int    `json:"entries"` // deleted, skipped, replayed, redriven or canceled
}

func (d Done) String() string { return d.Message + "\n" }

func done(entries int, format string, args ...any) Done {
	return Done{fmt.Sprintf(format, args...), entries}
}

func countEntries(n int) string { return display.Count(n, "entry", "entries") }

func (a *Admin) planner(ctx context.Context) plan.Planner { return plan.Planner{Client: a.XQ(ctx)} }

// approve returns an error unless the user accepts a plan.
func (a *Admin) approve(p plan.Plan) error {
	switch {
	case p.Effect != "":
		return a.Confirm(p.String())
	case p.Warnings != nil:
		return a.Caution(p.String())
	}
	return nil
}

// apply runs a plan once the user has accepted it. It takes the results of a method of plan.Planner.
func (a *Admin) apply(p plan.Plan, err error) (plan.Result, error) {
	if err == nil {
		err = a.approve(p)
	}
	if err != nil {
		return plan.Result{}, err
	}
	return p.Run()
}

// applyCurrent is like apply for a plan that the activity during a prompt can outdate. It plans again
// within what was confirmed, and returns the plan that it has run.
func (a *Admin) applyCurrent(ctx context.Context, planned func(plan.Planner) (plan.Plan, error)) (plan.Plan, plan.Result, error) {
	planner := a.planner(ctx)
	p, err := planned(planner)
	for ask := true; ask && err == nil; ask = p.Grown {
		if err = a.approve(p); err == nil {
			planner.Within = new(p.Bound())
			p, err = planned(planner)
		}
	}
	if err != nil {
		return p, plan.Result{}, err
	}
	r, err := p.Run()
	return p, r, err
}
