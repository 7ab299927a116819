package eventstore_test

import (
	"context"
	"fmt"
	"log"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/eventstore"
	"github.com/millrace-io/millrace/messaging/millrace"
)

func ExampleStore_Topics() {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	broker, err := millrace.Open(address())
	if err != nil {
		log.Fatal(err)
	}
	defer broker.Close()
	project := func(_ context.Context, m messaging.Message) error {
		fmt.Println(m.Key, "is in", m.Topic)
		stop() // a real projection keeps running
		return nil
	}

	store := &eventstore.Store{Broker: broker, Topic: "ledger", Partitions: 16}
	if err := store.Check(ctx); err != nil {
		log.Fatal(err)
	}
	accounts := eventstore.Aggregate[Account]{Store: store, Apply: apply}
	projection := messaging.Consumer{Broker: broker, Topics: store.Topics(), Group: "balances", Handler: project}

	if err := book(ctx, accounts, "ann", 500); err != nil {
		log.Fatal(err)
	}
	if err := projection.Run(ctx); err != nil {
		log.Fatal(err)
	}
	// Output: ann is in ledger.4of16{866}
}
