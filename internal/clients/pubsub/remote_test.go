package pubsub_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/clients/pubsub"
)

// Subscribers on other nodes are counted in the same way as by Publish, and are removed with their node.
func TestSubscribersElsewhere(t *testing.T) {
	r := pubsub.New()
	e := r.Remote()
	e.Set(2, pubsub.Channel, []byte("news"), 2)
	e.Set(2, pubsub.Pattern, []byte("n*"), 1)
	e.Set(3, pubsub.Channel, []byte("news"), 1)
	e.Set(3, pubsub.Shard, []byte("news"), 5)
	e.Set(3, pubsub.Channel, []byte("gone"), 1)
	e.Set(3, pubsub.Channel, []byte("gone"), 0)
	if n := e.Receivers(pubsub.Channel, []byte("news")); n != 4 {
		t.Errorf("%d receivers, want 4", n)
	}
	if n := e.Receivers(pubsub.Shard, []byte("news")); n != 5 {
		t.Errorf("%d receivers of a shard channel, want 5", n)
	}
	if names := r.AllNames(pubsub.Channel, []byte("*")); !slices.Equal(names, []string{"news"}) {
		t.Errorf("channels %q", names)
	}
	e.Forget(2)
	if n := e.Receivers(pubsub.Channel, []byte("news")); n != 1 {
		t.Errorf("%d receivers without node 2, want 1", n)
	}
	e.Forget(3)
	if n := e.Receivers(pubsub.Channel, []byte("news")); n != 0 {
		t.Errorf("%d receivers without any node", n)
	}
}

// A node with too many names cannot exceed its memory limit.
func TestSubscribersElsewhereAreBounded(t *testing.T) {
	var e pubsub.RemoteCounts
	long := strings.Repeat("x", 1<<20)
	for i := range 100 {
		e.Set(2, pubsub.Channel, append([]byte(long), byte(i)), 1)
	}
	if e.Subscribers(pubsub.Channel, append([]byte(long), 3)) != 1 || e.Subscribers(pubsub.Channel, append([]byte(long), 99)) != 0 {
		t.Error("100 MB of names are kept, or none")
	}
}
