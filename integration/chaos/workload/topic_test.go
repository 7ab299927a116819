package workload

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/history"
)

func TestJudgeOfTopics(t *testing.T) {
	t.Parallel()
	final := []history.Entry{
		{ID: history.ID{Ms: 1, Seq: 7}, Payload: "a"},
		{ID: history.ID{Ms: 1, Seq: 1007}, Payload: "b"},
		{ID: history.ID{Ms: 2, Seq: 3}, Payload: "c"},
	}
	for name, row := range map[string]struct {
		change func(*Topic, *topicGroup)
		want   string
	}{
		"correct":       {func(*Topic, *topicGroup) {}, "<nil>"},
		"lost":          {func(h *Topic, _ *topicGroup) { h.adds[0].Payload = "d" }, "has lost"},
		"rejected":      {func(h *Topic, _ *topicGroup) { h.adds[0].Outcome = history.Refused }, "was rejected"},
		"reordered":     {func(h *Topic, _ *topicGroup) { slices.Reverse(h.adds) }, "has overtaken"},
		"two shards":    {func(h *Topic, _ *topicGroup) { h.adds[2].Key = h.adds[0].Key }, "is in the shards"},
		"skipped":       {func(h *Topic, _ *topicGroup) { h.cursors["XREAD"] = final[1:] }, "instead of"},
		"read twice":    {func(h *Topic, _ *topicGroup) { h.cursors["XREAD"] = slices.Concat(final, final[2:]) }, "instead of"},
		"not delivered": {func(_ *Topic, g *topicGroup) { g.deliveries = g.deliveries[1:] }, "has not processed"},
		"two owners":    {func(_ *Topic, g *topicGroup) { g.deliveries[1].consumer = "other" }, "two owners"},
		"an owner each": {func(_ *Topic, g *topicGroup) { g.deliveries[2].consumer = "other" }, "<nil>"},
	} {
		now, g := time.Now(), &topicGroup{acking: map[history.ID]time.Time{}}
		h := &Topic{AckWait: time.Second, cursors: map[string][]history.Entry{"XREAD": final}, groups: map[string]*topicGroup{exclusiveGroup: g}}
		for _, e := range final {
			h.adds = append(h.adds, history.Op{Key: fmt.Sprint(ShardOf(e.ID)), Payload: e.Payload, Outcome: history.OK, Entries: []history.Entry{e}})
			g.deliveries = append(g.deliveries, topicDelivery{e, "owner", now, now})
			g.acking[e.ID] = now.Add(time.Millisecond)
		}
		row.change(h, g)
		if err := h.check(final); !strings.Contains(fmt.Sprint(err), row.want) {
			t.Errorf("%s: got %v, want %q", name, err, row.want)
		}
	}
}
