package assembly

import (
	"slices"
	"sync"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/clients/pubsub"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
)

// listener is a subscriber without a connection, so it can subscribe before the node serves
// clients.
type listener struct {
	mu  sync.Mutex
	got []string
}

func (l *listener) Receive(m *pubsub.Message) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.got = append(l.got, string(m.Channel)+" "+string(m.Payload))
	return true
}

func (l *listener) messages() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.got)
}

func notify(deadLetters config.KeyspaceEvents) func(*config.Config) {
	return func(c *config.Config) { c.NotifyKeyspaceEvents = deadLetters }
}

// When a log full of events is run again, no message is published. Keys that expire after that do
// cause messages.
func TestReplayPublishesNothing(t *testing.T) {
	t.Parallel()
	disk := newDisk()
	p := start(t, disk, notify("AnKEm"))
	c := dial(t, p)
	for _, command := range []string{
		"XADD s * f v", "XGROUP CREATE s g 0", "XREADGROUP GROUP g c STREAMS s >", "SET k v", "DEL k", "SET short v PX 1", "MULTI", "SET m v", "EXEC",
	} {
		c.Must(t, command)
	}
	waittest.Until(t, "short is gone", func() bool { return c.Must(t, "EXISTS short") == int64(0) })
	c.Must(t, "SET late v PX 2000")
	image := disk.KillProcess()

	n, err := openFS(image, servertest.Config(notify("AnKEm")), discard)
	if err != nil {
		t.Fatal(err)
	}
	l := &listener{}
	n.front.PubSub().Subscribe(pubsub.NewSubscriber(l), pubsub.Pattern, []byte("*"), func(pubsub.Counts) {})
	restarted := run(t, func() (*Node, error) { return n, nil }).awaitReady(t)
	want := []string{"__keyspace@0__:late expired", "__keyevent@0__:expired late"}
	waittest.Until(t, "late expires", func() bool { return len(l.messages()) >= len(want) })
	if got := l.messages(); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if err := restarted.stop(t); err != nil {
		t.Error(err)
	}
}

// Every letter that the setting accepts stands for an interest of the machine.
func TestEveryLetterIsAnInterest(t *testing.T) {
	all := commands.Interest(0)
	for _, letter := range "g$lshzxetdnm" {
		i := commands.Events(config.KeyspaceEvents(string(letter) + "K").Has)
		if i&commands.EventMask != i || i&^all&^commands.EventKeyspace == 0 {
			t.Errorf("%c gives %b", letter, i)
		}
		all |= i
	}
	if got := commands.Events(config.KeyspaceEvents("AnKEm").Has); got != commands.EventMask {
		t.Errorf("all letters give %b, want %b", got, commands.EventMask)
	}
	if got := commands.Events(config.KeyspaceEvents("A").Has); got != 0 {
		t.Errorf("without a kind of channel %b is wanted", got)
	}
}
