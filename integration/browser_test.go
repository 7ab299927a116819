//go:build gate

package integration

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/fetch"
	"github.com/chromedp/chromedp"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// chromium is the browser shared by all console tests. It exits with the test process.
var chromium = sync.OnceValue(func() context.Context {
	ctx, _ := chromedp.NewContext(context.Background())
	if chromedp.Do(ctx) != nil { // starts the browser
		return nil
	}
	return ctx
})

// tab is a page in a real browser.
type tab struct {
	context.Context
	t    *testing.T
	base string // address of the console
}

// browse opens a tab on the console at base. It skips the test if Chromium is not installed.
func browse(t *testing.T, base string) *tab {
	t.Helper()
	suite.Heavy(t, suite.Gate, "starts a browser")
	suite.Tool(t, "chromium")
	if chromium() == nil {
		t.Fatal("chromium does not start")
	}
	ctx, cancel := chromedp.NewContext(chromium())
	t.Cleanup(cancel)
	ctx, end := context.WithTimeout(ctx, patience)
	t.Cleanup(end)
	return &tab{ctx, t, base}
}

// emulate sets the window width and the preferred colour scheme, light or dark.
func (ta *tab) emulate(width int64, scheme string) {
	ta.t.Helper()
	ta.do(chromedp.EmulateViewport(width, 900))
	_, err := chromedp.Call(ta, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{
			{Name: "prefers-color-scheme", Value: scheme},
			{Name: "prefers-reduced-motion", Value: "reduce"}, // disables colour transitions
		},
	})
	if err != nil {
		ta.t.Fatal(err)
	}
}

// open navigates to a page of the console.
func (ta *tab) open(path string) {
	ta.t.Helper()
	ta.do(chromedp.Navigate(ta.base + path))
}

func (ta *tab) do(steps ...chromedp.Action[chromedp.Void]) {
	ta.t.Helper()
	if err := chromedp.Do(ta, steps...); err != nil {
		ta.t.Fatal(err)
	}
}

// evalTimeout is the time after which an evaluation is retried. A page that is being replaced may never respond.
const evalTimeout = 5 * time.Second

// try evaluates an expression, and returns the zero value if the page is replaced during the evaluation.
func try[T any](b *tab, expression string) T {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b, evalTimeout)
	defer cancel()
	v, err := chromedp.Run(ctx, chromedp.Evaluate[T](expression))
	if err != nil && b.Err() != nil {
		b.t.Fatal(err)
	}
	return v
}

// logsIn answers every authentication challenge with the given credentials, as a user would in the browser's dialog. It returns a
// counter of the challenges.
func (ta *tab) logsIn(user, password string) *atomic.Int32 {
	ta.t.Helper()
	asked := new(atomic.Int32)
	err := chromedp.Listen(ta, func(event any) {
		switch e := event.(type) {
		case *fetch.EventRequestPaused: // intercepting challenges pauses every request
			go chromedp.Call(ta, fetch.ContinueRequest, fetch.ContinueRequestParams{RequestID: e.RequestID})
		case *fetch.EventAuthRequired:
			asked.Add(1)
			go chromedp.Call(ta, fetch.ContinueWithAuth, fetch.ContinueWithAuthParams{
				RequestID: e.RequestID,
				AuthChallengeResponse: &fetch.AuthChallengeResponse{
					Response: fetch.AuthChallengeResponseResponseProvideCredentials, Username: user, Password: password,
				},
			})
		}
	})
	if err == nil {
		_, err = chromedp.Call(ta, fetch.Enable, fetch.EnableParams{HandleAuthRequests: new(true)})
	}
	if err != nil {
		ta.t.Fatal(err)
	}
	return asked
}

// text returns the visible text of the page.
func (ta *tab) text() string {
	ta.t.Helper()
	return try[string](ta, `document.body?.innerText ?? ""`)
}

// waitForText waits until the page shows a text.
func (ta *tab) waitForText(what string) {
	ta.t.Helper()
	waittest.Until(ta.t, "the page says "+what, func() bool { return strings.Contains(ta.text(), what) })
}

// press clicks the button or link, or opens the section, with the given text as soon as it exists.
func (ta *tab) press(text string) {
	ta.t.Helper()
	ta.find("a button "+text, `[...document.querySelectorAll("button, a, summary")].find((e) => e.innerText.trim() === `+strconv.Quote(text)+`)`, "e.click()")
}

// pressFor clicks the button whose label starts with text and names its target. A long name may be truncated in the label.
func (ta *tab) pressFor(text, name string) {
	ta.t.Helper()
	const begin = 20
	ta.find("a button "+text+" with a name", `[...document.querySelectorAll("button")].find((e) => e.textContent.startsWith(`+strconv.Quote(text+" ")+
		`) && e.textContent.includes(`+strconv.Quote(name[:min(len(name), begin)])+`))`, "e.click()")
}

// find waits for an element and runs the JavaScript in do, with the element bound to e. Both happen in one evaluation, because a live
// page may replace the element between lookup and use. The page's scripts have run once it is complete.
func (ta *tab) find(name, element, do string) {
	ta.t.Helper()
	waittest.Until(ta.t, "the page has "+name, func() bool {
		return try[bool](ta, `((e) => { if (e) { `+do+` } return Boolean(e); })(document.readyState === "complete" && `+element+`)`)
	})
}

// in is like find for the first element that matches a selector.
func (ta *tab) in(selector, do string) {
	ta.t.Helper()
	ta.find(selector, `document.querySelector(`+strconv.Quote(selector)+`)`, do)
}

// click clicks on an element.
func (ta *tab) click(element string) {
	ta.t.Helper()
	ta.in(element, "e.click()")
}

// fill types text into an empty field.
func (ta *tab) fill(field, text string) {
	ta.t.Helper()
	ta.in(field, "e.focus()")
	ta.do(chromedp.KeyEvent(text))
}

// set assigns a field's value directly, as a picker does.
func (ta *tab) set(field, value string) {
	ta.t.Helper()
	ta.in(field, "e.value = "+strconv.Quote(value))
}

// checkLayout checks that the page fits windows of all sizes, and takes screenshots in light and dark mode.
func (ta *tab) checkLayout(name string) {
	ta.t.Helper()
	for _, scheme := range []string{"dark", "light"} {
		for _, width := range []int64{320, 390, 1280} {
			ta.emulate(width, scheme)
			waittest.Until(ta.t, fmt.Sprintf("%s fits into %d pixels", name, width), func() bool { // the page reflows some time after the window is resized
				return ask[bool](ta, `document.documentElement.scrollWidth <= innerWidth`)
			})
			ta.shoot(fmt.Sprintf("%s-%s-%d", name, scheme, width))
		}
	}
}

// fits checks that the page needs no horizontal scroll bar.
func (ta *tab) fits() {
	ta.t.Helper()
	if ask[bool](ta, `document.documentElement.scrollWidth > innerWidth`) {
		ta.t.Errorf("the page is wider than its window: %s", ask[string](ta, `[...document.querySelectorAll("header *, main *")].find((e) => e.getBoundingClientRect().right > innerWidth)?.outerHTML.slice(0, 300) ?? ""`))
	}
}

// ask evaluates an expression in the page.
func ask[T any](b *tab, expression string) T {
	b.t.Helper()
	v, err := chromedp.Run(b, chromedp.Evaluate[T](expression))
	if err != nil {
		b.t.Fatal(err)
	}
	return v
}

var shots = flag.String("shots", "", "directory for pictures of the console's pages")

// shoot takes a full-page screenshot if the -shots flag names a directory.
func (ta *tab) shoot(name string) {
	ta.t.Helper()
	if *shots == "" {
		return
	}
	picture, err := chromedp.Run(ta, chromedp.FullScreenshot(100))
	if err == nil {
		err = os.WriteFile(filepath.Join(*shots, name+".png"), picture, 0o644)
	}
	if err != nil {
		ta.t.Fatal(err)
	}
}
