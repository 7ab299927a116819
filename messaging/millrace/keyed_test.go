package millrace_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

func TestConfigureSetsUniqueJobsAndCompaction(t *testing.T) {
	t.Parallel()
	url := millracetest.Run(t).URL()
	for _, shards := range []int{0, 2} {
		b := mustOpen(t, url)
		b.Shards = shards
		j := newJobs(t, b, fmt.Sprint("jobs", shards))
		must.OK(t, b.Configure(t.Context(), j.Topic, millrace.TopicSettings{UniqueBy: "key"}))
		for _, id := range []string{"first", "second"} {
			must.OK(t, b.Publish(t.Context(), messaging.Message{Topic: j.Topic, ID: id, Key: "doc"}))
		}
		if got := j.do("XLEN", j.Topic); got != "1" {
			t.Errorf("%d shards: the length is %s, want 1", shards, got)
		}
		compacted := millrace.TopicSettings{CompactBy: "key", CompactAfter: time.Minute, Tombstone: "deleted", Unset: []string{"UNIQUEBY"}}
		must.OK(t, b.Configure(t.Context(), j.Topic, compacted))
		if got, want := j.do("XQ.INFO", j.Topic), "COMPACTBY key COMPACTAFTER 60000 TOMBSTONE deleted"; !strings.Contains(got, want) {
			t.Errorf("%s lacks %s", got, want)
		}
	}
}

func TestKeyedTopicKeepsEveryDeadLetter(t *testing.T) {
	t.Parallel()
	url := millracetest.Run(t).URL()
	for i, keys := range [][2]string{{"key", ""}, {"", "key"}} {
		b, topic, dead := mustOpen(t, url), fmt.Sprint("jobs", i), fmt.Sprint("failed", i)
		must.OK(t, b.Configure(t.Context(), topic, millrace.TopicSettings{UniqueBy: keys[0], CompactBy: keys[1]}))
		for _, m := range lettered(topic, "doc", "ab") {
			s := messaging.Subscription{Group: "g", DeadLetter: dead}
			must.OK(t, b.Publish(t.Context(), messaging.Letter(&messaging.Delivery{Message: m}, s, errors.New("no"))))
		}
		must.OK(t, b.Publish(t.Context(), lettered(topic, "doc", "c")...))
		moved, err := messaging.RedriveFrom(t.Context(), b, dead, topic, "g")
		if moved != 0 || !errors.Is(err, errors.ErrUnsupported) {
			t.Errorf("%q: moved %d copies, %v", keys, moved, err)
		}
		if letters, messages := lettersIn(t, b, dead), lettersIn(t, b, topic); letters != "ab" || messages != "c" {
			t.Errorf("%q: the dead letters are %q and the messages %q, want ab and c", keys, letters, messages)
		}
	}
}

func TestUniqueDeadLetterTopicKeepsEveryDeadLetter(t *testing.T) {
	t.Parallel()
	b := mustOpen(t, millracetest.Run(t).URL())
	must.OK(t, b.Client().Do(t.Context(), "XQ.SET", "failed", "UNIQUEBY", "key").Err())
	for _, m := range lettered("jobs", "doc", "ab") {
		s := messaging.Subscription{Group: "g", DeadLetter: "failed"}
		must.OK(t, b.Publish(t.Context(), messaging.Letter(&messaging.Delivery{Message: m}, s, errors.New("no"))))
	}
	if letters := lettersIn(t, b, "failed"); letters != "ab" {
		t.Errorf("the dead letters are %q, want ab", letters)
	}
}
