package systems

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/millrace-io/millrace/internal/nearest"
	"github.com/millrace-io/millrace/messaging"
)

// Connection is a connection to a system.
type Connection struct {
	messaging.Broker
	// Ping returns an error if the system does not respond.
	Ping func(context.Context) error
	// Topics returns the topics that match a pattern. It is set only if Address.Patterns is true.
	Topics func(ctx context.Context, pattern string) ([]string, error)
	// MaxBatch returns how many of the first messages, at least one, may be in one Publish. It is set if the system can fail one
	// message for a while, but store a later one.
	MaxBatch func(ctx context.Context, msgs []messaging.Message) int
}

// Options are client options in addition to those in addresses.
type Options struct {
	Kafka []kgo.Opt
}

// Address is the location of a system, with its credentials.
type Address struct {
	text string
	open func(Options) (*Connection, error)
	// Location is the address without credentials and options. It distinguishes the messages of this system from those of others.
	Location string
	// Patterns is true if the system supports finding topics by pattern.
	Patterns bool
	// Nulls is true if the system distinguishes a null value, which is a nil Message.Value, from an empty one.
	Nulls bool
}

// Open returns a connection, which connects lazily.
func (a *Address) Open(o Options) (*Connection, error) { return a.open(o) }

// Same reports whether two addresses are equal, including passwords and options.
func (a *Address) Same(b *Address) bool { return a.text == b.text }

// opener opens connections to one address.
type opener func(Options) (*Connection, error)

// address is an address that is being parsed. Each option is removed from options when it is consumed.
type address struct {
	*url.URL
	options url.Values
}

// schemes maps URL schemes to their parsers. rediss, kafkas and amqps use TLS.
var schemes = map[string]func(*address) (opener, error){
	"redis": readRedis, "rediss": readRedis,
	"kafka": readKafka, "kafkas": readKafka,
	"nats": readNATS, "jetstream": readJetStream,
	"amqp": readRabbitMQ, "amqps": readRabbitMQ,
}

// Parse parses an address such as "redis://127.0.0.1:6379".
func Parse(text string) (*Address, error) {
	scheme, _, is := strings.Cut(text, "://")
	if !is {
		return nil, errors.New("expected an address such as redis://127.0.0.1:6379")
	}
	read := schemes[scheme]
	if read == nil {
		known := slices.Sorted(maps.Keys(schemes))
		if near := nearest.Name(scheme, known); near != "" {
			return nil, fmt.Errorf("unknown scheme %s://: did you mean %s://?", scheme, near)
		}
		return nil, fmt.Errorf("unknown scheme %s://: supported schemes are %s", scheme, strings.Join(known, ", "))
	}
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" { // not wrapped: the error contains the address
		return nil, fmt.Errorf("expected a host and port after %s://, such as 127.0.0.1:6379; in a password, write %%40 for @ and %%2F for /", scheme)
	}
	a := &address{u, u.Query()}
	open, err := read(a)
	if err != nil {
		return nil, err
	}
	for name := range a.options {
		return nil, fmt.Errorf("%s:// has no option %s", scheme, name)
	}
	return &Address{
		text: text, open: open, Location: u.Host + u.Path,
		Patterns: !strings.HasPrefix(scheme, "amqp"), Nulls: strings.HasPrefix(scheme, "kafka"),
	}, nil
}

// option removes an option, and returns its value.
func (a *address) option(name string) string {
	value := a.options.Get(name)
	a.options.Del(name)
	return value
}

// hosts returns all servers: the host, and the values of the addr options.
func (a *address) hosts() []string {
	hosts := append([]string{a.Host}, a.options["addr"]...)
	a.options.Del("addr")
	return hosts
}

// filter returns the topics that match a pattern.
func filter(topics []string, pattern string) []string {
	return slices.DeleteFunc(topics, func(topic string) bool { return !messaging.Match(pattern, topic) })
}

// distinctKeys implements Connection.MaxBatch: no key is in a batch twice, so none is reordered.
func distinctKeys(_ context.Context, msgs []messaging.Message) int {
	seen := map[string]bool{}
	for i := range msgs {
		if seen[msgs[i].Key] {
			return i
		}
		seen[msgs[i].Key] = msgs[i].Key != ""
	}
	return len(msgs)
}
