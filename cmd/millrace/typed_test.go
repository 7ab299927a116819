package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
)

func TestSubcommandsAcceptWhatPeopleType(t *testing.T) {
	n := newImportNode(t)
	must.OK(t, os.WriteFile(filepath.Join(n.dir, "x.csv"), []byte("email\nann@example.com"), 0o600))
	n.send("XQ.SET s GROUP g ACKWAIT 60000 DEADLETTER 1 {s}.dead; XADD s 1-1 f v; XREADGROUP GROUP g c STREAMS s >; XQ.NACK s g c FATAL IDS 1 1-1")
	for _, row := range []struct {
		code       int
		line, want string
	}{
		{0, "produce mail --from @x.csv", "Stored 1 record"},
		{0, "tail mail --since yesterday", `"email": "ann@example.com"`},
		{0, "stream trim mail --before 2020-12-01", "Deleted 0"},
		{0, "group set s g --rate 100/min", "Changed"},
		{0, "group info s g --json", `"RATE"`},
		{64, "bench --rate 1/min", "per second"},
		{0, "dlq list {s}.dead --json", `"job_id": "1-1"`},
		{0, "dlq list {s}.dead --group other", "No dead letters"},
		{0, "group set s g --unset DEADLETTER", "Changed"},
		{0, "dlq list s --json", `"job_id": "1-1"`},
		{1, "dlq redrive {s}.dead --group other", "no dead letters of group"},
		{0, "dlq redrive {s}.dead --group g", "Redrove 1 dead letter"},
		{1, "dlq redrive {s}.dead", "pass the name of the queue, or --group"},
		{0, "dlq redrive s", "Redrove 0 dead letters"},
		{0, "group create s other --ack-wait 1m", "Created"},
		{1, "dlq redrive s", "several work queues"},
	} {
		if out := n.exits(row.code, row.line); !strings.Contains(out, row.want) {
			t.Errorf("%s: got %q, want %q", row.line, out, row.want)
		}
	}
}

func TestCronRulesAreExplained(t *testing.T) {
	in := newInputs(t)
	add := func(zone string) string {
		var out strings.Builder
		run([]string{"schedule", "add", "s", "n", "f=v", "--cron", "*/90 * * * *", "--tz", zone, "--addr", in.config.Addr}, commandSet{}, &out, &out)
		return out.String()
	}
	if out := add("PST"); !strings.Contains(out, `unknown time zone "PST"`) {
		t.Error(out)
	}
	for _, out := range []string{add("UTC"), in.query("/stream?key=s&cron=")("*/90+*+*+*+*")} {
		if !strings.Contains(out, "Next times") || !strings.Contains(out, "does not mean every 90 minutes") {
			t.Errorf("%.500s", out)
		}
	}
}
