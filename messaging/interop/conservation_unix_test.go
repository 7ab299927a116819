//go:build unix

package interop

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/millrace-io/millrace/internal/testing/must"
)

// Whatever a target rejects, every message eventually reaches it, or becomes a dead letter because of its own content.
func TestConservationWithRefusals(t *testing.T) {
	rabbitSource, rabbitTarget := startRabbitMQ(t, asSource), startRabbitMQ(t, asTarget)
	t.Run("RabbitMQ classifies a message that is too large", func(t *testing.T) {
		rabbitTarget.watch(t, "out.classified")
		classify(t, rabbitTarget, tooLarge("", asTarget.maxSize, nil))
	})
	sources := append(startSystems(t, asSource), rabbitSource)
	targets := append(startSystems(t, asTarget), rabbitTarget)
	t.Run("order", func(t *testing.T) { keepOrder(t, sources, targets) })
	eachAtOnce(t, targets, func(t *testing.T, target *system) {
		for _, r := range append([]refusal{{name: "none"}}, target.refusals...) {
			t.Run(r.name, func(t *testing.T) { conserve(t, sources, target, r) })
		}
	})
}

func startRabbitMQ(t *testing.T, r role) *system {
	n := runRabbit(t, fmt.Sprintf("max_message_size = %d\n", r.maxSize))
	n.control(t, "add_user", "bridge", "secret")
	n.control(t, "set_permissions", "bridge", ".*", ".*", ".*")
	channel := rabbitChannel(t, n.url)
	foreign := func(t *testing.T, topic string, _ int, m sample) sample {
		p := amqp.Publishing{MessageId: m.id, Body: []byte(m.value), Headers: amqp.Table{}, ContentEncoding: "gzip"}
		want := sample{value: m.value}.withHeader("amqp-content-encoding", "gzip").withHeader("amqp-routing-key", "eu")
		for name, values := range m.headers {
			text := values[0]
			p.Headers[name] = []byte(text)
			if len(values) > 1 { // a table can't repeat a name
				list, _ := json.Marshal(values)
				text = string(list)
				p.Headers[name] = anys(values)
			}
			want = want.withHeader(name, text)
		}
		must.OK(t, channel.Publish(topic, "eu", true, false, p))
		return want
	}
	return &system{
		name: "RabbitMQ", url: strings.Replace(n.url, "guest:guest", "bridge:secret", 1), broker: openRabbit(t, n.url, amqp.Config{}),
		foreign: foreign, refusals: n.refusals(),
	}
}

func anys(texts []string) (all []any) {
	for _, text := range texts {
		all = append(all, text)
	}
	return all
}

func (n *rabbitNode) refusals() []refusal {
	controls := func(impose, lift string) imposer {
		return func(t *testing.T, topic string) func() {
			run := func(text string) {
				for command := range strings.SplitSeq(strings.ReplaceAll(text, "{topic}", topic), ";") {
					n.control(t, strings.Fields(command)...)
				}
			}
			run(impose)
			return func() { run(lift) }
		}
	}
	// The limit is raised, not cleared: without one, version 3.10 never lets the publishers that it has rejected resume.
	const maxLength = `set_policy full ^{topic}/ {"max-length":%d,"overflow":"reject-publish"}`
	return []refusal{
		{name: "permission", impose: controls("set_permissions bridge .* ^$ .*", "set_permissions bridge .* .* .*")},
		{name: "login", impose: controls("change_password bridge changed; close_all_user_connections bridge test", "change_password bridge secret")},
		{name: "full queue", impose: controls(fmt.Sprintf(maxLength, 1), fmt.Sprintf(maxLength, 1000000))},
		{name: "memory alarm", impose: controls("set_vm_memory_high_watermark 0", "set_vm_memory_high_watermark 0.4")},
		tooLarge("message size", asTarget.maxSize, nil),
	}
}
