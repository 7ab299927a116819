package nats

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/internal/subjects"
)

// nameSanitizer replaces the characters that are invalid in a consumer name.
var nameSanitizer = strings.NewReplacer(".", "_", "*", "_", ">", "_", " ", "_", "/", "_", "\\", "_")

// listWithin bounds the listing of consumers. A denied request gets no reply.
const listWithin = 5 * time.Second

func fullName(group string, topics []string) string { return group + "-" + strings.Join(topics, "-") }

// join finds the group's durable consumer, or creates it. It sets the consumer's lease to that of this member.
func (m *member) join(ctx context.Context) error {
	if len(m.s.Topics) > 1 && m.hasOneFilter() {
		return messaging.Permanent(fmt.Errorf("%w: NATS %s cannot read the topics %q in one group: use a consumer or route for each, or upgrade to NATS 2.10",
			errors.ErrUnsupported, m.b.core.nc.ConnectedServerVersion(), m.s.Topics))
	}
	full := fullName(m.s.Group, m.s.Topics)
	name := nameSanitizer.Replace(full)
	consumer, err := m.stream.Consumer(ctx, name)
	if err == nil && !m.ours(&consumer.CachedInfo().Config) { // taken by another group whose name differs only in replaced characters
		h := fnv.New64a()
		_, _ = h.Write([]byte(full)) // never fails
		name = fmt.Sprintf("%s-%x", name, h.Sum64())
		consumer, err = m.stream.Consumer(ctx, name)
	}
	if errors.Is(err, jetstream.ErrConsumerNotFound) {
		consumer, err = m.findByTopics(ctx)
	}
	switch {
	case errors.Is(err, jetstream.ErrConsumerNotFound):
		c := jetstream.ConsumerConfig{
			Durable: name, Description: m.s.Group,
			AckPolicy: jetstream.AckExplicitPolicy, AckWait: m.s.Lease, MaxDeliver: -1, MaxAckPending: -1,
		}
		m.setFilter(&c)
		if m.s.FromNow {
			c.DeliverPolicy = jetstream.DeliverNewPolicy
		}
		consumer, err = m.stream.CreateConsumer(ctx, c)
		if errors.Is(err, jetstream.ErrConsumerExists) {
			return m.join(ctx) // another member created it concurrently
		}
	case err == nil && consumer.CachedInfo().Config.AckWait != m.s.Lease, err == nil && len(topicsOf(&consumer.CachedInfo().Config)) == 0:
		c := consumer.CachedInfo().Config
		c.AckWait = m.s.Lease
		if len(topicsOf(&c)) == 0 { // created on NATS 2.9 by version 0.8.0 or older
			m.setFilter(&c)
		}
		consumer, err = m.stream.UpdateConsumer(ctx, c)
	}
	if err != nil {
		return streamFailure(err)
	}
	m.consumer = consumer
	return nil
}

// hasOneFilter reports whether the server is older than 2.10. It then silently ignores FilterSubjects.
func (m *member) hasOneFilter() bool {
	var major, minor int
	_, err := fmt.Sscanf(m.b.core.nc.ConnectedServerVersion(), "%d.%d", &major, &minor)
	return err == nil && major == 2 && minor < 10
}

// setFilter uses FilterSubject only where it must, because the request then needs another permission.
func (m *member) setFilter(c *jetstream.ConsumerConfig) {
	if m.hasOneFilter() {
		c.FilterSubject = m.s.Topics[0]
	} else {
		c.FilterSubjects = m.s.Topics
	}
}

// ours reports whether a consumer belongs to the group. Version 0.2.0 did not store the group's name in it.
func (m *member) ours(c *jetstream.ConsumerConfig) bool {
	return slices.Equal(topicsOf(c), m.s.Topics) && (c.Description == "" || c.Description == m.s.Group)
}

func topicsOf(c *jetstream.ConsumerConfig) []string {
	if c.FilterSubject != "" {
		return []string{c.FilterSubject}
	}
	return c.FilterSubjects
}

// findByTopics returns the group's newest consumer that has the member's topics in any order. It fails
// if the group reads only some of them, because a new consumer would replay or skip their messages.
func (m *member) findByTopics(ctx context.Context) (jetstream.Consumer, error) {
	all, err := m.consumersOfGroup(ctx)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(all, func(a, b *jetstream.ConsumerInfo) int { return b.Created.Compare(a.Created) })
	wanted := slices.Sorted(slices.Values(m.s.Topics))
	for _, c := range all {
		if slices.Equal(slices.Sorted(slices.Values(topicsOf(&c.Config))), wanted) {
			return m.stream.Consumer(ctx, c.Name)
		}
	}
	for _, c := range all {
		if c.Delivered.Consumer == 0 && c.NumPending == 0 { // nothing to replay or skip
			continue
		}
		topics := topicsOf(&c.Config)
		for _, topic := range topics {
			if slices.ContainsFunc(wanted, func(other string) bool { return overlap(topic, other) }) {
				return nil, messaging.Permanent(fmt.Errorf("group %q has a position for the topics %q, which a change to %q would lose: "+
					"read further topics with another consumer or route, or first change the filter subjects of the JetStream consumer %q",
					m.s.Group, topics, m.s.Topics, c.Name))
			}
		}
	}
	return nil, jetstream.ErrConsumerNotFound
}

// consumersOfGroup returns the group's durable consumers, or none if the user may not list them.
func (m *member) consumersOfGroup(ctx context.Context) (found []*jetstream.ConsumerInfo, _ error) {
	listing, cancel := context.WithTimeout(ctx, listWithin)
	defer cancel()
	list := m.stream.ListConsumers(listing)
	for c := range list.Info() {
		legacy := c.Config.Description == "" && c.Name == nameSanitizer.Replace(fullName(m.s.Group, topicsOf(&c.Config)))
		if legacy || c.Config.Description == m.s.Group {
			found = append(found, c)
		}
	}
	err := list.Err()
	subject := jetstream.DefaultAPIPrefix + "CONSUMER.LIST." + m.b.config.Name
	if err != nil && denies(m.b.core.nc.LastError(), "Publish", []string{subject}) {
		cmp.Or(m.s.Logger, slog.Default()).Warn("cannot check whether the group has a position for other topics",
			"group", m.s.Group, "denied", subject)
		return nil, nil
	}
	return found, err
}

// overlap reports whether two filters share a subject. Redrive reads a dead-letter topic under the
// name of the group, so a wildcard does not count as covering one.
func overlap(a, b string) bool {
	return strings.HasSuffix(a, ".dead") == strings.HasSuffix(b, ".dead") && subjects.Overlap(a, b)
}
