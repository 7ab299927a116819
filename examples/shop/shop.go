package main

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/eventstore"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/request"
	"github.com/millrace-io/millrace/messaging/saga"
)

// Good is an item for sale.
type Good struct {
	Price int // in cents
	Stock int
}

var goods = map[string]Good{
	"tea":   {Price: 3_50, Stock: 100_000},
	"cake":  {Price: 12_00, Stock: 100_000},
	"honey": {Price: 8_00, Stock: 20},
}

// shop holds the clients that every process of the shop uses: the workers and the web server.
type shop struct {
	broker *millrace.Broker
	orders saga.Saga[Order]
	books  eventstore.Aggregate[Book]
	keeper request.Client // sends requests to the bookkeeper
}

// dedupWindow is how long published and counted messages are remembered for deduplication. The shop should not be down for longer: a
// worker may have died just before the shutdown, and the next worker repeats its last work.
const dedupWindow = 30 * 24 * time.Hour

func open(url string) (*shop, error) {
	broker, err := millrace.Open(url)
	if err != nil {
		return nil, err
	}
	broker.Remember = dedupWindow
	s := &shop{broker: broker}
	s.orders = saga.Saga[Order]{Store: &eventstore.Store{Broker: broker, Topic: "orders"}, Steps: s.steps(), Worker: s.worker("orders", nil)}
	s.orders.Worker.Rules.Filter = map[string][]string{"ce-type": {"saga.running", "saga.undoing"}} // a finished order has no next step
	s.books = eventstore.Aggregate[Book]{Store: &eventstore.Store{Broker: broker, Topic: "books"}, Apply: apply}
	s.keeper = request.Client{Requests: broker, Replies: millrace.PubSub(broker.Client()), ReplyTo: "answers"}
	return s, nil
}

func (s *shop) close() error {
	_ = s.keeper.Close()
	return s.broker.Close()
}

// worker returns a consumer that retries each message until it succeeds or fails permanently. The messages of a dead worker are
// redelivered after two seconds.
func (s *shop) worker(topic string, handler messaging.Handler) messaging.Consumer {
	return messaging.Consumer{
		Broker: s.broker, Topics: []string{topic}, Group: "shop", Handler: handler,
		Lease: 2 * time.Second, Retry: messaging.Retry{Attempts: -1, Min: 100 * time.Millisecond, Max: 10 * time.Second},
	}
}

// work runs all consumers of the shop until ctx is done. Any number of processes can run it concurrently.
func (s *shop) work(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return s.orders.Run(ctx) })
	for topic, handler := range map[string]messaging.Handler{
		"checkout": messaging.JSON(s.accept),
		"bookings": request.Reply(s.keeper.Replies, s.handleBooking),
		"mails":    s.send,
		"orders":   messaging.JSON(s.showOrder),
		"books":    messaging.JSON(s.showBooking),
	} {
		consumer := s.worker(topic, handler)
		group.Go(func() error { return consumer.Run(ctx) })
	}
	return group.Wait()
}
