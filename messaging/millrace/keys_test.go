package millrace_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

func TestBrokerSetsUniqueJobsAndCompaction(t *testing.T) {
	t.Parallel()
	url := millracetest.Run(t).URL()
	for _, shards := range []int{0, 2} {
		b := mustOpen(t, url)
		b.Shards, b.UniqueBy = shards, "key"
		j := newJobs(t, b, fmt.Sprint("jobs", shards))
		for _, id := range []string{"first", "second"} {
			must.OK(t, b.Publish(t.Context(), messaging.Message{Topic: j.Topic, ID: id, Key: "doc"}))
		}
		if got := j.do("XLEN", j.Topic); got != "1" {
			t.Errorf("%d shards: the length is %s, want 1", shards, got)
		}
		j.do("XQ.ALTER", j.Topic, "MAXAGE", 900000, "UNSET", "UNIQUEBY")
		b = mustOpen(t, url)
		b.CompactBy, b.CompactAfter, b.Tombstone = "key", time.Minute, "deleted"
		must.OK(t, b.Publish(t.Context(), messaging.Message{Topic: j.Topic, ID: "third", Key: "doc"}))
		if got, want := j.do("XQ.INFO", j.Topic), "MAXAGE 900000 COMPACTBY key COMPACTAFTER 60000 TOMBSTONE deleted"; !strings.Contains(got, want) {
			t.Errorf("%s lacks %s", got, want)
		}
	}
}

func TestKeyedTopicKeepsEveryDeadLetter(t *testing.T) {
	t.Parallel()
	url := millracetest.Run(t).URL()
	for i, keys := range [][2]string{{"key", ""}, {"", "key"}} {
		b, topic, dead := mustOpen(t, url), fmt.Sprint("jobs", i), fmt.Sprint("failed", i)
		b.UniqueBy, b.CompactBy = keys[0], keys[1]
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
