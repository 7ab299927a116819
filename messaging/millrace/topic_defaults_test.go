package millrace_test

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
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

// logTo returns what a broker logs from now on.
func logTo(b *millrace.Broker) *strings.Builder {
	var log strings.Builder
	b.Logger = slog.New(slog.NewTextHandler(&log, nil))
	return &log
}

func TestBrokersLimitsSkipACompactedTopic(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		change func(*millrace.Broker)
		acl    string
		want   string
		warns  int
	}{
		"MaxAge":             {change: func(b *millrace.Broker) { b.MaxAge = time.Hour }, want: "COMPACTBY key", warns: 1},
		"MaxLen and Refuse":  {change: func(b *millrace.Broker) { b.MaxLen, b.MaxBytes, b.Refuse = 1, 1, 9 }, want: "REFUSE 9 COMPACTBY key", warns: 1},
		"its own compaction": {change: func(b *millrace.Broker) { b.MaxLen, b.CompactBy = 5, "key" }, want: "MAXLEN 5 ACKED COMPACTBY key"},
		"XQ.INFO is denied":  {change: func(b *millrace.Broker) { b.MaxLen = 5 }, acl: "-xq.info", want: "MAXLEN 5 ACKED COMPACTBY key"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url := millracetest.Run(t).URL()
			operator, b := mustOpen(t, url), openAs(t, url, "~* +@all "+row.acl)
			must.OK(t, operator.Configure(t.Context(), "prices", millrace.TopicSettings{CompactBy: "key"}))
			row.change(b)
			log := logTo(b)
			for range 2 {
				must.OK(t, b.Publish(t.Context(), messaging.Message{Topic: "prices", Key: "apple"}))
				_ = b.Failure(errBoom) // the next message configures the topic again
			}
			wantSettings(t, operator, "prices", row.want)
			if got := strings.Count(log.String(), "topic=prices"); got != row.warns {
				t.Errorf("%d warnings, want %d: %s", got, row.warns, log)
			}
		})
	}
}

func TestBrokerWarnsWhenItsKeyAppliesToASecondTopic(t *testing.T) {
	t.Parallel()
	b := mustOpen(t, millracetest.Run(t).URL())
	b.UniqueBy = "key"
	log := logTo(b)
	must.OK(t, b.Publish(t.Context(), lettered("reindex", "doc", "ab")...))
	if log.Len() > 0 {
		t.Errorf("a warning for the first topic: %s", log)
	}
	must.OK(t, b.Publish(t.Context(), lettered("mails", "eve", "abc")...))
	if !strings.Contains(log.String(), "topic=mails first=reindex") {
		t.Errorf("no warning for the second topic: %s", log)
	}
	wantSettings(t, b, "mails", "UNIQUEBY key")
}

func TestBrokersFieldsSkipConfiguredTopics(t *testing.T) {
	t.Parallel()
	b := mustOpen(t, millracetest.Run(t).URL())
	b.UniqueBy, b.MaxLen = "key", 5
	must.OK(t, b.Configure(t.Context(), "mails", millrace.TopicSettings{Refuse: 9}))
	must.OK(t, b.Configure(t.Context(), "plain", millrace.TopicSettings{}))
	_ = b.Failure(errBoom)
	for topic, want := range map[string]string{"mails": "REFUSE 9", "plain": "", "other": "MAXLEN 5 ACKED UNIQUEBY key"} {
		must.OK(t, b.Publish(t.Context(), messaging.Message{Topic: topic}))
		wantSettings(t, b, topic, want)
	}
}
