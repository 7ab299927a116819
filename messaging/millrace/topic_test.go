package millrace_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

// wantSettings checks the settings of a topic, apart from PERSHARD and the default of COMPACTAFTER.
func wantSettings(t *testing.T, b *millrace.Broker, topic, want string) {
	t.Helper()
	info := xqreply.InfoOf(must.Get(b.Client().Do(t.Context(), "XQ.INFO", topic).Result())(t))
	got := strings.NewReplacer(" COMPACTAFTER 600000", "", " PERSHARD", "").Replace(strings.Join(info.Settings, " "))
	if got != want || len(info.Groups) > 0 {
		t.Errorf("%s has %q and the groups %v, want %q", topic, got, info.Groups, want)
	}
}

func TestConfigureChangesOnlyWhatItNames(t *testing.T) {
	t.Parallel()
	url := millracetest.RunPartitioned(t, 2).URL()
	for _, shards := range []int{0, 2} {
		b, topic := openAs(t, url, "~* +@stream +@transaction +@connection -@dangerous"), fmt.Sprint("prices", shards)
		b.Shards = shards
		for _, step := range []struct {
			settings millrace.TopicSettings
			want     string // empty if the call is rejected
		}{
			{millrace.TopicSettings{MaxAge: time.Hour}, "MAXAGE 3600000 ACKED"},
			{millrace.TopicSettings{UniqueBy: "key"}, "MAXAGE 3600000 ACKED UNIQUEBY key"},
			{millrace.TopicSettings{CompactBy: "key"}, ""},
			{millrace.TopicSettings{CompactBy: "key", Unset: []string{"UNIQUEBY"}}, ""},
			{millrace.TopicSettings{MaxLen: -1}, ""},
			{millrace.TopicSettings{MaxLen: 1, DeleteAcked: true}, ""},
			{millrace.TopicSettings{Unset: []string{"MAXAGES"}}, ""},
			{millrace.TopicSettings{CompactBy: "key", Unset: []string{"MAXAGE", "ACKED", "UNIQUEBY"}}, "COMPACTBY key"},
			{millrace.TopicSettings{MaxAge: time.Hour}, ""},
			{millrace.TopicSettings{MaxLen: 7, CompactBy: "key"}, "MAXLEN 7 ACKED COMPACTBY key"},
			{millrace.TopicSettings{MaxBytes: 8, Refuse: 9, Unset: []string{"compactby"}}, "MAXLEN 7 MAXBYTES 8 ACKED REFUSE 9"},
			{millrace.TopicSettings{DeleteAcked: true}, "MAXLEN 0 MAXBYTES 8 ACKED REFUSE 9"},
		} {
			err := b.Configure(t.Context(), topic, step.settings)
			if step.want != "" {
				must.OK(t, err)
				wantSettings(t, b, topic, step.want)
			} else if messaging.Classify(err) != messaging.Hopeless {
				t.Errorf("%d shards, %+v: %v", shards, step.settings, err)
			}
		}
		if got := must.Get(b.ShardsOf(t.Context(), topic))(t); got != shards {
			t.Errorf("the topic has %d shards, want %d", got, shards)
		}
	}
}

func TestConfigureOnRedisLimitsOnlyTheLength(t *testing.T) {
	t.Parallel()
	b := mustOpen(t, redistest.StartURL(t))
	if err := b.Configure(t.Context(), "short", millrace.TopicSettings{MaxAge: time.Hour}); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("MaxAge: %v", err)
	}
	must.OK(t, b.Configure(t.Context(), "short", millrace.TopicSettings{MaxLen: 2}))
	for _, topic := range []string{"short", "long"} {
		must.OK(t, b.Publish(t.Context(), lettered(topic, "", "abcdefghij")...))
	}
	if short, long := lettersIn(t, b, "short"), lettersIn(t, b, "long"); len(short) > 4 || len(long) != 10 {
		t.Errorf("the topics have %q and %q", short, long)
	}
}
