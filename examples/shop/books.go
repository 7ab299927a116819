package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/millrace-io/millrace/messaging"
)

// Book is a ledger of what was taken from an account (in cents) or from a shelf (in items).
type Book struct {
	Sum   int
	Taken map[string]int // by key; a busy shop would prune old keys
}

// Booking is the event of a book: the amount taken under Key changes from Before to Now.
type Booking struct {
	Key         string
	Before, Now int
}

// Prefixes of book names.
const (
	account = "account/"
	shelf   = "shelf/"
)

// credit is what a customer may spend, in cents.
const credit = 1000_00

func limit(book string) int {
	if item, is := strings.CutPrefix(book, shelf); is {
		return goods[item].Stock
	}
	return credit
}

func apply(b *Book, e messaging.Event) error {
	var g Booking
	if err := json.Unmarshal(e.Data, &g); err != nil {
		return err
	}
	if b.Taken == nil {
		b.Taken = map[string]int{}
	}
	b.Taken[g.Key] = g.Now
	b.Sum += g.Now - g.Before
	return nil
}

// book asks the bookkeeper to take n under a key. An n of 0 returns what was taken. The reply can be lost, for example in a power
// failure, so the request has a short timeout and the saga retries it.
func (s *shop) book(ctx context.Context, book, key string, n int) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	data, err := messaging.EncodeJSON(Booking{Key: key, Now: n})
	if err != nil {
		return err
	}
	refusal, err := s.keeper.Do(ctx, messaging.Message{Topic: "bookings", Key: book, Value: data})
	if err == nil && len(refusal.Value) > 0 {
		return messaging.Permanent(errors.New(string(refusal.Value)))
	}
	return err
}

// handleBooking is the bookkeeper. Its reply is empty on success, or else the reason for the rejection. If two orders race for the
// last item, exactly one gets it.
func (s *shop) handleBooking(ctx context.Context, m messaging.Message) (reply messaging.Message, err error) {
	var g Booking
	if err := json.Unmarshal(m.Value, &g); err != nil {
		return reply, messaging.Permanent(err)
	}
	err = s.books.Update(ctx, m.Key, func(b Book) ([]messaging.Event, error) {
		before, known := b.Taken[g.Key]
		if known && (before == g.Now || before == 0) { // a duplicate, or a late request for an amount that was already returned
			return nil, nil
		}
		if left := limit(m.Key) - b.Sum; g.Now-before > left {
			reply.Value = fmt.Appendf(nil, "%s: only %d left", m.Key, left)
			return nil, nil
		}
		g.Before = before
		data, err := messaging.EncodeJSON(g)
		return []messaging.Event{{Type: "booked", Data: data}}, err
	})
	return reply, err
}
