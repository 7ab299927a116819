package main

import (
	"context"
	"encoding/json"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/eventstore"
	"github.com/millrace-io/millrace/messaging/saga"
)

// The board is the read model of the page. Workers project it from events, so it needs no queries and can be rebuilt at any time. Its
// keys share a hash tag, because each event updates several of them atomically.
const (
	lines  = "{board}.lines"  // a hash with a Line for each order
	newest = "{board}.newest" // a list of the newest orders
	totals = "{board}.totals" // a hash with the Totals
	mails  = "{board}.mails"  // a list of all mails
)

// Line is an order on the page.
type Line struct {
	Status saga.Status
	Order
}

// Totals holds sums over all orders, and the matching sums from the books.
type Totals struct {
	Placed int `redis:"placed"`
	Done   int `redis:"done"`
	Undone int `redis:"undone"`
	Earned int `redis:"earned"`  // revenue of completed orders, in cents
	Paid   int `redis:"account"` // amount charged, according to the customer accounts
	Packed int `redis:"shelf"`   // items packed, according to the inventory
	Mailed int `redis:"mailed"`
}

// Balance reports whether all orders have finished and the books agree with them.
func (t Totals) Balance() bool {
	return t.Placed == t.Done+t.Undone && t.Earned == t.Paid && t.Done == t.Packed && t.Done == t.Mailed
}

// change updates the board exactly once per message, even if the message is redelivered.
func (s *shop) change(ctx context.Context, m messaging.Message, change func(tx redis.Pipeliner)) error {
	return s.broker.Once(ctx, totals, m, dedupWindow, func(tx redis.Pipeliner) error {
		change(tx)
		return nil
	})
}

// showOrder projects order events onto the board.
func (s *shop) showOrder(ctx context.Context, m messaging.Message, o Order) error {
	e, err := m.Event()
	if err != nil {
		return messaging.Permanent(err)
	}
	status := saga.Status(strings.TrimPrefix(e.Type, "saga."))
	line, err := messaging.EncodeJSON(Line{status, o})
	if err != nil {
		return err
	}
	return s.change(ctx, m, func(tx redis.Pipeliner) {
		tx.HSet(ctx, lines, m.Key, line)
		if eventstore.Version(e) == 1 {
			tx.HIncrBy(ctx, totals, "placed", 1)
			tx.LPush(ctx, newest, m.Key)
			tx.LTrim(ctx, newest, 0, 9)
		}
		switch status {
		case saga.Done:
			tx.HIncrBy(ctx, totals, "done", 1)
			tx.HIncrBy(ctx, totals, "earned", int64(o.Price))
		case saga.Undone:
			tx.HIncrBy(ctx, totals, "undone", 1)
		}
	})
}

// showBooking projects booking events onto the board.
func (s *shop) showBooking(ctx context.Context, m messaging.Message, g Booking) error {
	kind, _, _ := strings.Cut(m.Key, "/")
	return s.change(ctx, m, func(tx redis.Pipeliner) { tx.HIncrBy(ctx, totals, kind, int64(g.Now-g.Before)) })
}

// send sends a mail. To keep the example self-contained, it only appends the mail to a list.
func (s *shop) send(ctx context.Context, m messaging.Message) error {
	return s.change(ctx, m, func(tx redis.Pipeliner) {
		tx.RPush(ctx, mails, m.Value)
		tx.HIncrBy(ctx, totals, "mailed", 1)
	})
}

// read returns the totals and the newest orders from the board.
func (s *shop) read(ctx context.Context) (t Totals, orders []Line, err error) {
	client := s.broker.Client()
	if err := client.HGetAll(ctx, totals).Scan(&t); err != nil || t.Placed == 0 {
		return t, nil, err
	}
	ids, err := client.LRange(ctx, newest, 0, -1).Result()
	if err != nil {
		return t, nil, err
	}
	found, err := client.HMGet(ctx, lines, ids...).Result()
	for _, text := range found {
		var line Line
		if err := json.Unmarshal([]byte(text.(string)), &line); err != nil {
			return t, nil, err
		}
		orders = append(orders, line)
	}
	return t, orders, err
}
