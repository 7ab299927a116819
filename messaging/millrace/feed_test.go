package millrace_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

func TestConsumerOrdersByTheCompactedField(t *testing.T) {
	b := must.Get(millrace.Open(millracetest.Run(t).URL()))(t)
	defer b.Close()
	do := func(args ...any) string { return fmt.Sprint(must.Get(b.Client().Do(t.Context(), args...).Result())(t)) }
	do("XGROUP", "CREATE", "prices", "ordered", "0", "MKSTREAM")
	do("XQ.ALTER", "prices", "COMPACTBY", "sku")
	do("XQ.ALTER", "prices", "GROUP", "ordered", "ACKWAIT", 30000, "ORDERBY", "sku")
	const want = "ORDERBY sku"
	for _, group := range []string{"ordered", "new"} {
		source := must.Get(b.Subscribe(t.Context(), messaging.Subscription{Topics: []string{"prices"}, Group: group, Lease: time.Minute}))(t)
		must.OK(t, source.Close())
		if info := do("XQ.INFO", "prices", group); !strings.Contains(info, want) {
			t.Errorf("group %s lacks %s: %s", group, want, info)
		}
	}
	_, err := b.Subscribe(t.Context(), messaging.Subscription{Topics: []string{"prices"}, Group: "typed", Defaults: &messaging.GroupDefaults{}})
	if err == nil || !strings.Contains(err.Error(), `is compacted by "sku"`) {
		t.Errorf("a worker that needs the order of its keys gets the error %v", err)
	}
}
