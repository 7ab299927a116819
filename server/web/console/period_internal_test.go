package console

import (
	"net/url"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
)

func TestAddressesNamePeriods(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	now := time.Date(2026, time.December, 22, 10, 43, 20, 0, berlin)
	for _, row := range []struct {
		address, want string // want is "" if the query is rejected
		steps         int
	}{
		{"", "In the last day: Monday 21 December, 10:43 to Tuesday 22 December, 10:43 CET", 480},
		{"span=hour", "In the last hour: Tuesday 22 December, 09:43 to Tuesday 22 December, 10:43 CET", 60},
		{"span=week", "In the last week: Tuesday 15 December, 10:43 to Tuesday 22 December, 10:43 CET", 168},
		{"span=year", "In the last year: Monday 22 December 2025, 10:43 to Tuesday 22 December 2026, 10:43 CET", 365},
		{"span=age", "In the last day: Monday 21 December, 10:43 to Tuesday 22 December, 10:43 CET", 480},
		{"span=hour&to=2026-12-22T08:00Z", "In this hour: Tuesday 22 December, 08:00 to Tuesday 22 December, 09:00 CET", 60},
		{"span=hour&to=2027-12-22T08:00Z", "In the last hour: Tuesday 22 December, 09:43 to Tuesday 22 December, 10:43 CET", 60},
		{"to=yesterday", "", 0},
		{"day=2026-12-22", "Today: Tuesday 22 December, 00:00 to Tuesday 22 December, 10:43 CET", 214},
		{"day=2026-12-21", "On Monday 21 December: Monday 21 December, 00:00 to Tuesday 22 December, 00:00 CET", 480},
		{"day=2026-10-25", "On Sunday 25 October: Sunday 25 October, 00:00 to Monday 26 October, 00:00 CET", 500},
		{"day=2026-03-29", "On Sunday 29 March: Sunday 29 March, 00:00 to Monday 30 March, 00:00 CEST", 460},
		{"day=2026-12-23", "", 0},
		{"day=", "", 0},
	} {
		q, err := url.ParseQuery(row.address)
		must.OK(t, err)
		p, err := periodOf(q, now)
		got := ""
		if err == nil {
			got = p.When() + ": " + p.Bounds()
		}
		if got != row.want || err == nil && p.steps() != row.steps {
			t.Errorf("%q: %q with %d steps, not %q with %d", row.address, got, p.steps(), row.want, row.steps)
		}
	}
}

func TestThePeriodAfterTheOneBeforeIsTheSame(t *testing.T) {
	now := time.Date(2026, time.December, 22, 10, 43, 20, 0, time.UTC)
	for _, s := range spans {
		first, err := periodOf(url.Values{"span": {s.Name}, "to": {"2026-12-01T10:00Z"}}, now)
		must.OK(t, err)
		p := first
		for _, address := range []func(*period) string{(*period).Before, (*period).After} {
			u, err := url.Parse(address(&p))
			must.OK(t, err)
			if p, err = periodOf(u.Query(), now); err != nil {
				t.Fatal(err)
			}
		}
		if p != first {
			t.Errorf("%s: %v, not %v", s.Name, p, first)
		}
	}
}
