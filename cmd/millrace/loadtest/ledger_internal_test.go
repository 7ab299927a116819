package loadtest

import "testing"

func TestLedgerFindsEachFault(t *testing.T) {
	for _, row := range []struct {
		acknowledged, delivered, stored string // sequence numbers
		want                            Check
	}{
		{"012", "210", "012", Check{Acknowledged: 3}},
		{"012", "012", "02", Check{Acknowledged: 3, Lost: 1}},
		{"012", "012", "0121", Check{Acknowledged: 3, Duplicated: 1}},
		{"012", "012", "021", Check{Acknowledged: 3, Reordered: 1}},
		{"012", "002", "012", Check{Acknowledged: 3, Undelivered: 1, Redelivered: 1}},
		{"2", "2", "209", Check{Acknowledged: 1, Unconfirmed: 2}},
	} {
		l := newLedger(2)
		l.sending(1, 3)
		for i, numbers := range []string{row.acknowledged, row.delivered, row.stored} {
			for _, n := range numbers {
				value := make([]byte, MinSize)
				stamp{producer: 1, number: int(n - '0')}.put(value)
				l.record(acknowledged<<i, []stamp{stampOf(value)})
			}
		}
		if got := l.result(true); got != row.want {
			t.Errorf("%v: %+v", row, got)
		}
	}
}
