//go:build gate

package web

import (
	"strings"
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/integration/node/browser"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

func TestConsoleTerminalRunsPastedLinesAndStops(t *testing.T) {
	p := startConsole(t)
	node.MustDo(t, p.Client(), "MSET", "{k}old", "1", "{k}kept", "precious")
	b := browser.Open(t, p.Console())
	b.Emulate(1280, "light")
	b.Open("/terminal")
	b.In("#command", "e.focus()")
	_, err := chromedp.Call(b, input.InsertText, input.InsertTextParams{Text: "DEL {k}old\nGET {k}kept\nCOMMAND LIST\nMONITOR\n"})
	must.OK(t, err)
	b.Fill("#command", "\r")
	b.WaitForText("db0> GET {k}kept\n\"precious\"")
	b.WaitForText("db0> MONITOR\nOK")
	browser.Ask[bool](b, "scrollTo(0, 0), true")
	waittest.Until(t, "Stop is in view", func() bool {
		return browser.Ask[bool](b, `((e) => e.innerText === "Stop" && e.getBoundingClientRect().bottom <= innerHeight)(document.querySelector("#terminal button"))`)
	})
	b.Do(chromedp.KeyEvent("c", chromedp.KeyModifiers(chromedp.ModifierCtrl)))
	b.WaitForText("(stopped)")
}

func TestConsoleReportsAKeyThatExpiresOnItsPage(t *testing.T) {
	p := startConsole(t)
	c := p.Client()
	node.MustDo(t, c, "HSET", "k", "f", "two  spaces\nand a line")
	b := browser.Open(t, p.Console())
	b.Open("/key?key=k")
	b.WaitForText("two  spaces\nand a line")
	node.MustDo(t, c, "PEXPIRE", "k", 1)
	b.WaitForText("There is no key k")
	if text := b.Text(); strings.Contains(text, "Set TTL") {
		t.Errorf("the buttons remain:\n%s", text)
	}
	p.Kill()
	b.WaitForText("This page is out of date.")
}
