package membership

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/front/overview"
)

// One node asks another about its move from a Redis in two ways. An empty question is answered with the move as JSON, null for none.
// "order id" is answered with the reason why the order is refused, or with nothing.

// MovesElsewhere returns the moves that other nodes know of. They are asked at the same time.
func (m *Membership) MovesElsewhere() []*overview.Move {
	ctx, cancel := context.WithTimeout(m.below, OverviewWithin)
	defer cancel()
	t := m.Topology()
	found := make([]*overview.Move, len(t.Nodes))
	var asked sync.WaitGroup
	for i := range t.Nodes {
		if n := &t.Nodes[i]; n.ID != t.Self && mayAnswer(n) {
			asked.Go(func() {
				if b, err := m.AskMove(ctx, uint64(n.ID), nil); err != nil || json.Unmarshal(b, &found[i]) != nil {
					found[i] = nil
				}
			})
		}
	}
	asked.Wait()
	return slices.DeleteFunc(found, func(move *overview.Move) bool { return move == nil })
}

// OrderElsewhere gives an order to the node that knows of the move.
func (m *Membership) OrderElsewhere(order overview.Order, move *overview.Move) error {
	ctx, cancel := context.WithTimeout(m.below, unblockWithin)
	defer cancel()
	node, _ := commands.ParseNodeID(move.Node) // no node answers to 0
	refusal, err := m.AskMove(ctx, uint64(node), []byte(string(order)+" "+move.ID))
	switch {
	case err != nil:
		return errors.New("ERR the node to which the import reports does not answer: it may have got the order or not")
	case len(refusal) > 0:
		return errors.New(string(refusal))
	}
	return nil
}

// tellMove answers another node.
func (m *Membership) tellMove(question []byte) ([]byte, error) {
	if !m.o.Serves() {
		return nil, errNotServing
	}
	order, id, isOrder := strings.Cut(string(question), " ")
	if !isOrder {
		return json.Marshal(m.o.Move())
	}
	if err := m.o.OrderMove(overview.Order(order), id); err != nil {
		return []byte(err.Error()), nil
	}
	return nil, nil
}
