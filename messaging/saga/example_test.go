package saga_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/eventstore"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/saga"
)

// Trip is the state of a saga: the inputs and the results of its steps.
type Trip struct {
	Cents int
	Why   string
}

func book(_ context.Context, key string, _ *Trip) error {
	fmt.Println("book", key)
	return nil
}

func charge(_ context.Context, key string, t *Trip) error {
	if t.Cents > 50000 {
		t.Why = "the card is refused"
		return messaging.Permanent(fmt.Errorf("%s: %s", key, t.Why))
	}
	fmt.Println("charge", key)
	return nil
}

func cancel(_ context.Context, key string, _ *Trip) error {
	fmt.Println("cancel", key)
	return nil
}

func Example() {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	broker, err := millrace.Open(address())
	if err != nil {
		log.Fatal(err)
	}
	defer broker.Close()
	trips := saga.Saga[Trip]{
		Store: &eventstore.Store{Broker: broker, Topic: "trips"},
		Steps: []saga.Step[Trip]{
			{Name: "hotel", Do: book, Undo: cancel},
			{Name: "flight", Do: book, Undo: cancel},
			{Name: "card", Do: charge, Undo: cancel},
		},
		Worker: messaging.Consumer{Retry: messaging.Retry{Attempts: 5}}, // for each step
		Keep:   7 * 24 * time.Hour,
	}
	if err := trips.Start(ctx, "ann", Trip{Cents: 90000}); err != nil {
		log.Fatal(err)
	}
	worker := messaging.Managed{Run: trips.Run}
	if err := worker.Start(ctx); err != nil {
		log.Fatal(err)
	}

	// The topic carries the events of all sagas.
	mails := messaging.Consumer{
		Broker: broker, Topics: []string{"trips"}, Group: "mails",
		Handler: messaging.JSON(func(_ context.Context, m messaging.Message, t Trip) error {
			switch m.Headers["ce-type"] {
			case "saga.done":
				fmt.Printf("Dear %s, your trip is booked.\n", m.Key)
				stop() // a real consumer keeps running
			case "saga.undone":
				fmt.Printf("Dear %s, your trip is not booked: %s.\n", m.Key, t.Why)
				stop()
			}
			return nil
		}),
	}
	if err := mails.Run(ctx); err != nil {
		log.Fatal(err)
	}
	if err := worker.Stop(context.Background()); err != nil {
		log.Fatal(err)
	}
	// Output:
	// book trips/ann/hotel
	// book trips/ann/flight
	// cancel trips/ann/card
	// cancel trips/ann/flight
	// cancel trips/ann/hotel
	// Dear ann, your trip is not booked: the card is refused.
}
