package systems

import (
	"context"
	"crypto/tls"
	"errors"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/millrace-io/millrace/messaging/kafka"
)

func readKafka(a *address) (opener, error) {
	opts := []kgo.Opt{kgo.SeedBrokers(a.hosts()...), kgo.AllowAutoTopicCreation()}
	if a.Scheme == "kafkas" {
		opts = append(opts, kgo.DialTLSConfig(new(tls.Config)))
	}
	how := a.option("sasl")
	if a.User != nil {
		password, _ := a.User.Password()
		login := scram.Auth{User: a.User.Username(), Pass: password}
		switch how {
		case "", "plain":
			opts = append(opts, kgo.SASL(plain.Auth{User: login.User, Pass: login.Pass}.AsMechanism()))
		case "scram-sha-256":
			opts = append(opts, kgo.SASL(login.AsSha256Mechanism()))
		case "scram-sha-512":
			opts = append(opts, kgo.SASL(login.AsSha512Mechanism()))
		default:
			return nil, errors.New("sasl must be plain, scram-sha-256 or scram-sha-512")
		}
	}
	return func(o Options) (*Connection, error) {
		broker, err := kafka.Open(append(opts, o.Kafka...)...)
		if err != nil {
			return nil, err
		}
		return &Connection{
			Broker: broker,
			Ping:   broker.Client().Ping,
			Topics: func(ctx context.Context, pattern string) ([]string, error) {
				topics, err := kadm.NewClient(broker.Client()).ListTopics(ctx)
				return filter(topics.Names(), pattern), err
			},
		}, nil
	}, nil
}
