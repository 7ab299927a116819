package routes

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/bridge/expression"
	"github.com/millrace-io/millrace/messaging/bridge/systems"
)

// Connection is a named connection in the file.
type Connection struct {
	Name string
	*systems.Address
}

// Route specifies which messages are forwarded where, and how they are transformed.
type Route struct {
	Name     string
	Topics   []string // names and patterns
	From, To *Connection

	condition, topic, key, value *expression.Expression // all but topic may be nil
}

// IsPattern reports whether a topic contains a wildcard.
func IsPattern(topic string) bool {
	return slices.ContainsFunc(strings.Split(topic, "."), func(word string) bool { return word == "*" || word == ">" })
}

// Same reports whether two routes have the same definition and the same systems.
func (r *Route) Same(other *Route) bool {
	return r.Name == other.Name && slices.Equal(r.Topics, other.Topics) && r.From.Same(other.From.Address) && r.To.Same(other.To.Address) &&
		r.condition.Same(other.condition) && r.topic.Same(other.topic) && r.key.Same(other.key) && r.value.Same(other.value)
}

// deadLetters is the suffix of dead-letter topics. A pattern matches such a topic only if the pattern has the suffix too. Otherwise a
// route would read its own dead letters.
const deadLetters = ".dead"

// Wants reports whether the route reads a topic that one of its patterns has matched.
func (r *Route) Wants(topic string) bool {
	return slices.ContainsFunc(r.Topics, func(pattern string) bool {
		return messaging.Match(pattern, topic) && strings.HasSuffix(topic, deadLetters) == strings.HasSuffix(pattern, deadLetters)
	})
}

var errLoop = errors.New("routing loop: the route would read its own output")

// inPart prefixes an error with the name of the route's configuration field that caused it. It returns nil if err is nil.
func inPart(name string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s, %w", name, err)
}

// reads reports whether the route would read back what it writes to a topic.
func (r *Route) reads(topic string) bool {
	return r.From.Address != nil && r.To.Address != nil && r.From.Same(r.To.Address) && r.Wants(topic)
}

// Send returns the messages to publish for m: one per target topic, or none if the condition is false. Any error is permanent.
func (r *Route) Send(m *messaging.Message) (out []messaging.Message, err error) {
	if r.From.Nulls {
		m = markNull(*m)
	}
	of := &expression.Message{Message: m}
	if r.condition != nil {
		if is, err := r.condition.Bool(of); err != nil || !is {
			return nil, inPart("if", err)
		}
	}
	topics, err := r.topic.Texts(of)
	if err != nil {
		return nil, inPart("topic", err)
	}
	sent := messaging.Message{ID: m.ID, Key: m.Key, Value: m.Value, Headers: m.Headers, Repeated: m.Repeated, Time: m.Time, Native: m.Native}
	if r.key != nil {
		if sent.Key, err = r.key.Text(of); err != nil {
			return nil, inPart("key", err)
		}
	}
	if r.value != nil {
		if sent.Value, err = r.newValue(of); err != nil {
			return nil, inPart("value", err)
		}
	}
	dedupKey := r.dedupKeys(m, &sent)
	if r.To.Nulls {
		sent = restoreNull(sent)
	}
	for _, topic := range topics {
		if r.reads(topic) {
			return nil, errLoop
		}
		sent.Topic = topic
		sent.DedupKey = dedupKey(topic)
		out = append(out, sent)
	}
	return out, nil
}

// newValue evaluates to.value. A null that the expression cannot handle stays null: as a dead letter,
// it would leave its key in the target.
func (r *Route) newValue(of *expression.Message) ([]byte, error) {
	value, err := r.value.Bytes(of)
	if err != nil && isNull(of.Message) && len(of.Value) == 0 {
		return nil, nil
	}
	return value, err
}
