//go:build gate

package browser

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

// Tab is a page in a real browser.
type Tab struct {
	context.Context
	T    *testing.T
	Base string // address of the console
}

// Open opens a tab on the console at base. It skips the test if Chromium is not installed.
func Open(t *testing.T, base string) *Tab {
	t.Helper()
	suite.Heavy(t, suite.Gate, "starts a browser")
	suite.Tool(t, "chromium")
	if chromium() == nil {
		t.Fatal("chromium does not start")
	}
	ctx, cancel := chromedp.NewContext(chromium())
	t.Cleanup(cancel)
	ctx, end := context.WithTimeout(ctx, waittest.Patience)
	t.Cleanup(end)
	return &Tab{ctx, t, base}
}

// Emulate sets the window width and the preferred colour scheme, light or dark.
func (ta *Tab) Emulate(width int64, scheme string) {
	ta.T.Helper()
	ta.Do(chromedp.EmulateViewport(width, 900))
	_, err := chromedp.Call(ta, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{
			{Name: "prefers-color-scheme", Value: scheme},
			{Name: "prefers-reduced-motion", Value: "reduce"}, // disables colour transitions
		},
	})
	if err != nil {
		ta.T.Fatal(err)
	}
}

// Open navigates to a page of the console.
func (ta *Tab) Open(path string) {
	ta.T.Helper()
	ta.Do(chromedp.Navigate(ta.Base + path))
}

// Do runs steps, which must succeed.
func (ta *Tab) Do(steps ...chromedp.Action[chromedp.Void]) {
	ta.T.Helper()
	if err := chromedp.Do(ta, steps...); err != nil {
		ta.T.Fatal(err)
	}
}

// evalTimeout is the time after which an evaluation is retried. A page that is being replaced may never respond.
const evalTimeout = 5 * time.Second

// Try evaluates an expression, and returns the zero value if the page is replaced during the evaluation.
func Try[T any](b *Tab, expression string) T {
	b.T.Helper()
	ctx, cancel := context.WithTimeout(b, evalTimeout)
	defer cancel()
	v, err := chromedp.Run(ctx, chromedp.Evaluate[T](expression))
	if err != nil && b.Err() != nil {
		b.T.Fatal(err)
	}
	return v
}

// LogsIn answers every authentication challenge with the given credentials, as a user would in the browser's dialog. It returns a
// counter of the challenges.
func (ta *Tab) LogsIn(user, password string) *atomic.Int32 {
	ta.T.Helper()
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
		ta.T.Fatal(err)
	}
	return asked
}

// Text returns the visible text of the page.
func (ta *Tab) Text() string {
	ta.T.Helper()
	return Try[string](ta, `document.body?.innerText ?? ""`)
}

// WaitForText waits until the page shows a text.
func (ta *Tab) WaitForText(what string) {
	ta.T.Helper()
	waittest.Until(ta.T, "the page says "+what, func() bool { return strings.Contains(ta.Text(), what) })
}

// Press clicks the button or link, or opens the section, with the given text as soon as it exists.
func (ta *Tab) Press(text string) {
	ta.T.Helper()
	ta.find("a button "+text, `[...document.querySelectorAll("button, a, summary")].find((e) => e.innerText.trim() === `+strconv.Quote(text)+`)`, "e.click()")
}

// PressFor clicks the button whose label starts with text and names its target. A long name may be truncated in the label.
func (ta *Tab) PressFor(text, name string) {
	ta.T.Helper()
	const begin = 20
	ta.find("a button "+text+" with a name", `[...document.querySelectorAll("button")].find((e) => e.textContent.startsWith(`+strconv.Quote(text+" ")+
		`) && e.textContent.includes(`+strconv.Quote(name[:min(len(name), begin)])+`))`, "e.click()")
}

// find waits for an element and runs the JavaScript in do, with the element bound to e. Both happen in one evaluation, because a live
// page may replace the element between lookup and use. The page's scripts have run once it is complete.
func (ta *Tab) find(name, element, do string) {
	ta.T.Helper()
	waittest.Until(ta.T, "the page has "+name, func() bool {
		return Try[bool](ta, `((e) => { if (e) { `+do+` } return Boolean(e); })(document.readyState === "complete" && `+element+`)`)
	})
}

// In is like find for the first element that matches a selector.
func (ta *Tab) In(selector, do string) {
	ta.T.Helper()
	ta.find(selector, `document.querySelector(`+strconv.Quote(selector)+`)`, do)
}

// Click clicks on an element.
func (ta *Tab) Click(element string) {
	ta.T.Helper()
	ta.In(element, "e.click()")
}

// Fill types text into an empty field.
func (ta *Tab) Fill(field, text string) {
	ta.T.Helper()
	ta.In(field, "e.focus()")
	ta.Do(chromedp.KeyEvent(text))
}

// Set assigns a field's value directly, as a picker does.
func (ta *Tab) Set(field, value string) {
	ta.T.Helper()
	ta.In(field, "e.value = "+strconv.Quote(value))
}

// CheckLayout checks that the page fits windows of all sizes, and takes screenshots in light and dark mode.
func (ta *Tab) CheckLayout(name string) {
	ta.T.Helper()
	for _, scheme := range []string{"dark", "light"} {
		for _, width := range []int64{320, 390, 1280} {
			ta.Emulate(width, scheme)
			waittest.Until(ta.T, fmt.Sprintf("%s fits into %d pixels", name, width), func() bool { // the page reflows some time after the window is resized
				return Ask[bool](ta, `document.documentElement.scrollWidth <= innerWidth`)
			})
			ta.Shoot(fmt.Sprintf("%s-%s-%d", name, scheme, width))
		}
	}
}

// Fits checks that the page needs no horizontal scroll bar.
func (ta *Tab) Fits() {
	ta.T.Helper()
	if Ask[bool](ta, `document.documentElement.scrollWidth > innerWidth`) {
		ta.T.Errorf("the page is wider than its window: %s", Ask[string](ta, `[...document.querySelectorAll("header *, main *")].find((e) => e.getBoundingClientRect().right > innerWidth)?.outerHTML.slice(0, 300) ?? ""`))
	}
}

// Ask evaluates an expression in the page.
func Ask[T any](b *Tab, expression string) T {
	b.T.Helper()
	v, err := chromedp.Run(b, chromedp.Evaluate[T](expression))
	if err != nil {
		b.T.Fatal(err)
	}
	return v
}

var shots = flag.String("shots", "", "directory for pictures of the console's pages")

// Shoot takes a full-page screenshot if the -shots flag names a directory.
func (ta *Tab) Shoot(name string) {
	ta.T.Helper()
	if *shots == "" {
		return
	}
	picture, err := chromedp.Run(ta, chromedp.FullScreenshot(100))
	if err == nil {
		err = os.WriteFile(filepath.Join(*shots, name+".png"), picture, 0o644)
	}
	if err != nil {
		ta.T.Fatal(err)
	}
}
