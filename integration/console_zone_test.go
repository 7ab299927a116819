//go:build gate

package integration

import (
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/millrace-io/millrace/internal/testing/must"
)

// The test is not parallel, because all tabs share the cookie with the time zone.
func TestConsoleShowsTheBrowsersTimeOnAFirstVisit(t *testing.T) {
	trial(t)
	p := serve(t, t.TempDir())
	mustDo(t, p.client(), "XADD", "s", "1577880000000", "f", "v") // 2020-01-01 12:00 UTC
	b := browse(t, p.console())
	b.emulate(1280, "light")
	_, err := chromedp.Call(b, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: "Asia/Tokyo"})
	must.OK(t, err)
	b.open(at("/stream", "s", ""))
	b.waitForText("1 Jan 2020 21:00")
	ask[string](b, `document.cookie = "millrace-zone=; path=/; max-age=0"`)
}
