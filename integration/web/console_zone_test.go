//go:build gate

package web

import (
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/integration/node/browser"
	"github.com/millrace-io/millrace/internal/testing/must"
)

// The test is not parallel, because all tabs share the cookie with the time zone.
func TestConsoleShowsTheBrowsersTimeOnAFirstVisit(t *testing.T) {
	node.Trial(t)
	p := startConsole(t)
	node.MustDo(t, p.Client(), "XADD", "s", "1577880000000", "f", "v") // 2020-01-01 12:00 UTC
	b := browser.Open(t, p.Console())
	b.Emulate(1280, "light")
	_, err := chromedp.Call(b, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: "Asia/Tokyo"})
	must.OK(t, err)
	b.Open(at("/stream", "s", ""))
	b.WaitForText("1 Jan 2020 21:00")
	browser.Ask[string](b, `document.cookie = "millrace-zone=; path=/; max-age=0"`)
}
