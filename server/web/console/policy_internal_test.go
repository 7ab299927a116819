package console

import (
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/server/observe/overview"
)

func settings(words string) (all []display.Text) {
	for _, w := range strings.Fields(words) {
		all = append(all, display.Text(w))
	}
	return all
}

func TestPolicyInWords(t *testing.T) {
	for set, want := range map[string]string{
		"":              "Redelivery off",
		"ACKWAIT 30000": "Ack timeout 30 s",
		"ACKWAIT 30000 DEADLETTER 5 payments.dead":    "Ack timeout 30 s, Max deliveries 5, payments.dead",
		"ACKWAIT 500 DEADLETTER 1 d MAXINFLIGHT 10":   "Ack timeout 500 ms, Max deliveries 1, Max in flight 10, d",
		"FILTER a b FILTER c d RATE 5 2000 EXCLUSIVE": "Redelivery off, Filter a = b, Filter c = d, Rate limit 5 in 2 s, Exclusive one active consumer",
		"ACKWAIT 60000 BACKOFF 5000 120000":           "Ack timeout 60 s, Backoff 5 s to 2 min",
		"ACKWAIT 60000 ORDERBY k GROUPIDLE 172800000": "Ack timeout 60 s, Ordered by k, Group idle timeout 2 days",
	} {
		p := policyOf(settings(set))
		var all []string
		for _, o := range p.describe("") {
			all = append(all, o.Name+" "+o.Value)
		}
		if p.DeadLetters() != "" {
			all = append(all, p.DeadLetters().String())
		}
		if got := strings.Join(all, ", "); got != want {
			t.Errorf("%s: %s\nwant %s", set, got, want)
		}
	}
}

// The fields that a user fills in yield one command. The fields of the current policy round-trip to the same settings.
func TestPolicyForm(t *testing.T) {
	fields := func(pairs string) url.Values {
		q, err := url.ParseQuery(pairs)
		if err != nil {
			t.Fatal(err)
		}
		return q
	}
	for _, row := range []struct {
		name, present string
		typed         url.Values // nil for the form as first shown
		want          string
	}{
		{"a plain group is offered a work queue", "", nil, "ACKWAIT 30000 DEADLETTER 5 {a b}.dead"},
		{"all that is set", "ACKWAIT 1500 BACKOFF 0 500 DEADLETTER 5 {a}\xff ORDERBY k MAXINFLIGHT 7", nil, "ACKWAIT 1500 BACKOFF 0 500 DEADLETTER 5 {a}\xff ORDERBY k MAXINFLIGHT 7"},
		{"consumers and groups that are idle", "ACKWAIT 1500 CONSUMERIDLE 60000 GROUPIDLE 90500", nil, "ACKWAIT 1500 CONSUMERIDLE 60000 GROUPIDLE 90500"},
		{"a plain group that is removed when it is idle", "GROUPIDLE 90500", nil, "ACKWAIT 30000 DEADLETTER 5 {a b}.dead GROUPIDLE 90500"},
		{"an end to the work queue", "ACKWAIT 1500 DEADLETTER 5 d", fields("wait=&times=5&dead=d"), ""},
		{"half of a back-off", "", fields("wait=0.5&longest=9"), "ACKWAIT 500 BACKOFF 1000 9000"},
		{"delivery rules", "ACKWAIT 500 FILTER a b FILTER c \xff RATE 5 1500 EXCLUSIVE", nil, "ACKWAIT 500 FILTER a b FILTER c \xff RATE 5 1500 EXCLUSIVE"},
		{"halves of rates", "", fields("wait=1&rate=5&keywindow=9"), "ACKWAIT 1000 RATE 5 1000"},
		{"filters", "", fields(`filter= type=order.*  city="New York" a=b=c empty=`), "FILTER type order.* FILTER city New York FILTER a b=c FILTER empty "},
		{"a field with an equals sign", "ACKWAIT 500 FILTER a=b c=d", nil, "ACKWAIT 500 FILTER a=b c=d"},
		{"a filter without an equals sign", "", fields("filter=type mail"), "!enter each filter"},
		{"half of a filter", "", fields("filter=type"), "!enter each filter"},
		{"no number", "", fields("wait=soon"), "!enter durations"},
		{"letters without a stream", "", fields("wait=1&times=3"), "!set both"},
	} {
		q := queue{subject{Stream: "a b"}, policyOf(settings(row.present)), nil}
		f := &policyForm{edits: edits{Values: row.typed}, queue: q}
		if row.typed == nil {
			f.Values = fieldsOf(q)
		}
		words, err := f.settings()
		var got []string
		for _, w := range words {
			got = append(got, string(w))
		}
		text := strings.Join(got, " ")
		if err != nil {
			text = "!" + err.Error()
		}
		if text != row.want && (err == nil || !strings.HasPrefix(text, row.want)) {
			t.Errorf("%s: %q, want %q", row.name, text, row.want)
		}
	}
}

func TestRetentionInWords(t *testing.T) {
	for set, want := range map[string]string{
		"":                        "unlimited",
		"ACKED":                   "unlimited",
		"MAXLEN 0 ACKED REFUSE 5": "unacknowledged entries only; rejects writes above 5 entries",
		"MAXLEN 1000 MAXBYTES 2000000 MAXAGE 172800000": "max 1,000 entries, 2 MB, 2 days",
		"MAXAGE 172800000 ACKED REFUSEBYTES 1000":       "max 2 days, plus unacknowledged entries; rejects writes above 1 KB",
	} {
		if got := describeRetention(new(overview.Stream), settings(set)); got != want {
			t.Errorf("%s: %q, want %q", set, got, want)
		}
	}
	queue := &overview.Stream{Level: feature.HeldJobs, Groups: []overview.Group{{Settings: settings("ACKWAIT 1000")}}}
	if got, want := describeRetention(queue, settings("MAXLEN 5")), "max 5 entries, plus unfinished jobs"; got != want {
		t.Errorf("a work queue: %q, want %q", got, want)
	}
}

func TestFormsRemoveWhatXQSetWouldKeep(t *testing.T) {
	for _, row := range []struct{ old, next, want string }{
		{"MAXLEN 5 ACKED", "MAXLEN 9", "XQ.ALTER s MAXLEN 9 UNSET ACKED"},
		{"MAXLEN 5 ACKED", "ACKED", "XQ.SET s ACKED"},
		{"ACKWAIT 500 ORDERBY k FILTER a 1 FILTER b 2", "ACKWAIT 500", "XQ.ALTER s ACKWAIT 500 UNSET ORDERBY FILTER"},
		{"ACKWAIT 500 EXCLUSIVE", "ACKWAIT 500", "XQ.ALTER s ACKWAIT 500 UNSET EXCLUSIVE"},
		{"ACKWAIT 500 EXCLUSIVE", "", "XQ.SET s"},
	} {
		if got := replaceCommand(policyOf(settings(row.old)), settings(row.next), "s"); !slices.Equal(got, settings(row.want)) {
			t.Errorf("from %s to %s: got %s, want %s", row.old, row.next, got, row.want)
		}
	}
}

// The form shows a stream's retention as configured, and round-trips to the same settings.
func TestRetentionForm(t *testing.T) {
	for _, set := range []string{"", "MAXLEN 0 ACKED REFUSE 5", "MAXLEN 1000 MAXBYTES 2000001 MAXAGE 172800001 ACKED REFUSE 7 REFUSEBYTES 1", "MAXAGE 100000000000000", "MAXBYTES 1234000"} {
		words, err := settingsIn(queueopts.Stream, policyOf(settings(set)).fields())
		if err != nil || !slices.Equal(words, settings(set)) {
			t.Errorf("%s: %q, %v", set, words, err)
		}
	}
	for field, texts := range map[string][]string{"age": {"soon", "NaN", "1.000"}, "entries": {"10.000", "0.4", "1,5"}, "size": {"1,000", "1e-9"}} {
		for _, text := range texts {
			if words, err := settingsIn(queueopts.Stream, url.Values{field: {text}}); err == nil {
				t.Errorf("%s %s is read as %q", field, text, words)
			}
		}
	}
}
