package systems

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	client "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/nats"
)

// nativePattern implements Connection.Topics for a system that expands wildcards itself: it returns the pattern unchanged.
func nativePattern(_ context.Context, pattern string) ([]string, error) {
	return []string{pattern}, nil
}

func connectNATS(a *address) (*client.Conn, error) {
	u := *a.URL
	u.Scheme, u.Path, u.RawQuery = "nats", "", ""
	// Without a reconnect buffer, a message is either sent or rejected, and is never sent a second time later.
	c, err := client.Connect(u.String(), client.Name("millrace-bridge"), client.MaxReconnects(-1), client.RetryOnFailedConnect(true), client.ReconnectBufSize(-1),
		client.IgnoreAuthErrorAbort(),                                           // otherwise the client closes the connection permanently after two rejected logins
		client.ErrorHandler(func(*client.Conn, *client.Subscription, error) {})) // the default prints errors
	if err != nil {
		return nil, errors.New("invalid NATS address: " + strings.ReplaceAll(err.Error(), u.String(), "the address"))
	}
	return c, nil
}

func readNATS(a *address) (opener, error) {
	return func(Options) (*Connection, error) {
		c, err := connectNATS(a)
		if err != nil {
			return nil, err
		}
		publishing, err := connectNATS(a)
		if err != nil {
			c.Close()
			return nil, err
		}
		ping := func(ctx context.Context) error {
			return cmp.Or(c.FlushWithContext(ctx), publishing.FlushWithContext(ctx))
		}
		return &Connection{Broker: coreNATS{nats.Core(c), nats.Core(publishing)}, Ping: ping, Topics: nativePattern}, nil
	}, nil
}

// coreNATS is a broker that publishes on a separate connection without subscriptions. NATS reports a denied publish only as the
// connection's last error, which the error of a slow subscription would overwrite.
type coreNATS struct {
	*nats.CoreBroker
	publisher *nats.CoreBroker
}

// Publish implements messaging.Broker.
func (c coreNATS) Publish(ctx context.Context, msgs ...messaging.Message) error {
	return publishLiteral(ctx, c.publisher, msgs)
}

// publishLiteral publishes messages, but rejects subjects with wildcards, which a NATS server would accept. The brokers of package
// nats allow such subjects, because the dead letter of another program's message may need one.
func publishLiteral(ctx context.Context, b messaging.Broker, msgs []messaging.Message) error {
	for i := range msgs {
		for token := range strings.SplitSeq(msgs[i].Topic, ".") {
			if token == "*" || token == ">" {
				return messaging.Permanent(fmt.Errorf("%w: %.100q has a wildcard", client.ErrBadSubject, msgs[i].Topic))
			}
		}
	}
	return b.Publish(ctx, msgs...)
}

// Close implements messaging.Broker.
func (c coreNATS) Close() error { return errors.Join(c.CoreBroker.Close(), c.publisher.Close()) }

// readJetStream reads the stream's name from the path. If the option subjects is given, a missing stream is created.
func readJetStream(a *address) (opener, error) {
	name := strings.Trim(a.Path, "/")
	if name == "" || strings.ContainsAny(name, "/.*> ") {
		return nil, errors.New("the address must include a stream name, as in jetstream://127.0.0.1:4222/orders?subjects=orders.>")
	}
	config := jetstream.StreamConfig{Name: name}
	if subjects := a.option("subjects"); subjects != "" {
		config.Subjects = strings.Split(subjects, ",")
	}
	return func(Options) (*Connection, error) {
		c, err := connectNATS(a)
		if err != nil {
			return nil, err
		}
		broker, err := nats.JetStream(c, config)
		if err != nil {
			c.Close()
			return nil, err
		}
		js, err := jetstream.New(c)
		if err != nil {
			c.Close()
			return nil, err
		}
		stream := &jetStream{StreamBroker: broker, js: js, name: name}
		return &Connection{Broker: stream, Ping: c.FlushWithContext, Topics: nativePattern, MaxBatch: stream.maxBatch}, nil
	}, nil
}
