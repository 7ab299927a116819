package display_test

import (
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/display"
)

func TestNamesAreShownAsText(t *testing.T) {
	for name, want := range map[display.Text]string{
		"zahlung-ü": "zahlung-ü", "\xff": `\xff`, `\xff`: `\x5cxff`, "a\nb\x1b[31m": `a\x0ab\x1b[31m`, "\u202egnp": `\u202egnp`, `\u202e`: `\x5cu202e`, `C:\dir`: `C:\dir`,
	} {
		if got := name.String(); got != want {
			t.Errorf("%q is shown as %s, want %s", string(name), got, want)
		}
	}
}

func TestWords(t *testing.T) {
	for _, row := range [][2]string{
		{display.Number(1234567), "1,234,567"}, {display.Number(-999), "-999"}, {display.Number(-1000), "-1,000"},
		{display.Bytes(999), "999 bytes"}, {display.Bytes(1500), "1.5 KB"}, {display.Bytes(999_999), "1 MB"}, {display.Bytes(412e9), "412 GB"},
		{display.Age(119 * time.Second), "119 seconds"}, {display.Age(120 * time.Second), "2 minutes"}, {display.Age(47 * time.Hour), "47 hours"},
		{display.Age(49 * time.Hour), "2 days"}, {display.Age(time.Second), "1 second"},
		{display.Decimal(0), "0"}, {display.Decimal(0.05), "< 0.1"}, {display.Decimal(1.25), "1.2"}, {display.Decimal(9.96), "10"}, {display.Decimal(1499.6), "1,500"},
		{display.Short(0), "0"}, {display.Short(0.0002), "< 1 ms"}, {display.Short(0.00134), "1.3 ms"}, {display.Short(119), "119 s"},
		{display.Short(1140), "19 min"}, {display.Short(4 * 3600), "4 h"}, {display.Short(49 * 3600), "2 days"},
	} {
		if row[0] != row[1] {
			t.Errorf("%s, want %s", row[0], row[1])
		}
	}
}
