package systems

import (
	"context"
	"errors"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/millrace-io/millrace/messaging/rabbitmq"
)

func readRabbitMQ(a *address) (opener, error) {
	address := a.String()
	if _, err := amqp.ParseURI(address); err != nil {
		return nil, errors.New("invalid RabbitMQ address: expected one such as amqp://guest:guest@127.0.0.1:5672/")
	}
	clear(a.options) // the client parses them
	return func(Options) (*Connection, error) {
		broker, err := rabbitmq.Open(address, amqp.Config{})
		if err != nil {
			return nil, err
		}
		// Publishing no messages just connects, if there is no connection.
		ping := func(ctx context.Context) error { return broker.Publish(ctx) }
		return &Connection{Broker: broker, Ping: ping, MaxBatch: distinctKeys}, nil
	}, nil
}
