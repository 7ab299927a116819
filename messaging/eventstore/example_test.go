package eventstore_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/eventstore"
	"github.com/millrace-io/millrace/messaging/millrace"
)

// Account is the state built from the events of an account.
type Account struct{ Cents int64 }

// Booked is the data of an event.
type Booked struct{ Cents int64 }

func apply(a *Account, e messaging.Event) error {
	var b Booked
	err := json.Unmarshal(e.Data, &b)
	a.Cents += b.Cents
	return err
}

// book adds an event to an account, unless the account would be overdrawn.
func book(ctx context.Context, accounts eventstore.Aggregate[Account], id string, cents int64) error {
	return accounts.Update(ctx, id, func(a Account) ([]messaging.Event, error) {
		if a.Cents+cents < 0 {
			return nil, fmt.Errorf("%s has only %d", id, a.Cents)
		}
		data, err := messaging.EncodeJSON(Booked{cents})
		return []messaging.Event{{Type: "booked", Data: data}}, err
	})
}

func Example() {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	broker, err := millrace.Open(address())
	if err != nil {
		log.Fatal(err)
	}
	defer broker.Close()
	accounts := eventstore.Aggregate[Account]{
		Store: &eventstore.Store{Broker: broker, Topic: "accounts"}, Apply: apply, Snapshots: "balance-1",
	}
	for _, cents := range []int64{500, -200, -900} {
		if err := book(ctx, accounts, "ann", cents); err != nil {
			fmt.Println(err)
		}
	}
	ann, version, err := accounts.Load(ctx, "ann")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("ann has", ann.Cents, "after event", version)

	// A projection: the hash "balances" holds the balance of every account.
	projection := messaging.Consumer{
		Broker: broker, Topics: []string{"accounts"}, Group: "balances", Retry: messaging.Retry{Attempts: 5},
		Handler: messaging.JSON(func(ctx context.Context, m messaging.Message, b Booked) error {
			err := broker.Once(ctx, "balances", m, time.Hour, func(tx redis.Pipeliner) error {
				return tx.HIncrBy(ctx, "balances", m.Key, b.Cents).Err()
			})
			if e, _ := m.Event(); err == nil && eventstore.Version(e) == version {
				stop() // a real projection keeps running
			}
			return err
		}),
	}
	if err := projection.Run(ctx); err != nil {
		log.Fatal(err)
	}
	fmt.Println(broker.Client().HGetAll(context.Background(), "balances").Val())
	// Output:
	// ann has only 300
	// ann has 300 after event 2
	// map[ann:300]
}
