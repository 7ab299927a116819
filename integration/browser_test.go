package integration

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/fetch"
	"github.com/chromedp/chromedp"

	"github.com/millrace-io/millrace/internal/suite"
)

// chromium is the browser that all tests of the console share; it ends with the process.
var chromium = sync.OnceValue(func() context.Context {
	ctx, _ := chromedp.NewContext(context.Background())
	if chromedp.Do(ctx) != nil { // starts it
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

var httpAddr = regexp.MustCompile(`over HTTP","addr":"([^"]+)"`)

// console returns the address of a node's console.
func (p *process) console() string {
	found := httpAddr.FindStringSubmatch(p.log())
	if found == nil {
		p.t.Fatalf("no address for HTTP in the log:\n%s", p.log())
	}
	return "http://" + found[1]
}

// browse opens a tab on the console at an address. The test is skipped where there is no Chromium.
func browse(t *testing.T, base string) *tab {
	t.Helper()
	suite.Heavy(t, suite.Gate, "starts a browser")
	if _, err := exec.LookPath("chromium"); err != nil {
		t.Skip("no chromium")
	}
	if chromium() == nil {
		t.Fatal("chromium does not start")
	}
	ctx, cancel := chromedp.NewContext(chromium())
	t.Cleanup(cancel)
	ctx, end := context.WithTimeout(ctx, patience)
	t.Cleanup(end)
	return &tab{ctx, t, base}
}

// look sets the size of the window and the colours that the user prefers: light or dark.
func (b *tab) look(width int64, scheme string) {
	b.t.Helper()
	b.do(chromedp.EmulateViewport(width, 900))
	_, err := chromedp.Call(b, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{
			{Name: "prefers-color-scheme", Value: scheme},
			{Name: "prefers-reduced-motion", Value: "reduce"}, // so that colours change at once
		},
	})
	if err != nil {
		b.t.Fatal(err)
	}
}

// open shows a page of the console.
func (b *tab) open(path string) {
	b.t.Helper()
	b.do(chromedp.Navigate(b.base + path))
}

func (b *tab) do(steps ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	if err := chromedp.Do(b, steps...); err != nil {
		b.t.Fatal(err)
	}
}

// askAgain is the time after which an expression is evaluated again: a page that is being replaced may never answer.
const askAgain = 5 * time.Second

// try evaluates an expression in a page that may be replaced by another meanwhile. It then returns the zero value.
func try[T any](b *tab, expression string) T {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b, askAgain)
	defer cancel()
	v, err := chromedp.Run(ctx, chromedp.Evaluate[T](expression))
	if err != nil && b.Err() != nil {
		b.t.Fatal(err)
	}
	return v
}

// logsIn gives a user's name and password to the browser whenever it asks for them, as a person does in its dialog. It
// returns how often the browser has asked.
func (b *tab) logsIn(user, password string) *atomic.Int32 {
	b.t.Helper()
	asked := new(atomic.Int32)
	err := chromedp.Listen(b, func(event any) {
		switch e := event.(type) {
		case *fetch.EventRequestPaused: // each request is paused, so that the browser can ask
			go chromedp.Call(b, fetch.ContinueRequest, fetch.ContinueRequestParams{RequestID: e.RequestID})
		case *fetch.EventAuthRequired:
			asked.Add(1)
			go chromedp.Call(b, fetch.ContinueWithAuth, fetch.ContinueWithAuthParams{
				RequestID: e.RequestID,
				AuthChallengeResponse: &fetch.AuthChallengeResponse{
					Response: fetch.AuthChallengeResponseResponseProvideCredentials, Username: user, Password: password,
				},
			})
		}
	})
	if err == nil {
		_, err = chromedp.Call(b, fetch.Enable, fetch.EnableParams{HandleAuthRequests: new(true)})
	}
	if err != nil {
		b.t.Fatal(err)
	}
	return asked
}

// text returns the text of the page, as a person reads it.
func (b *tab) text() string {
	b.t.Helper()
	return try[string](b, `document.body?.innerText ?? ""`)
}

// says waits until the page shows a text.
func (b *tab) says(what string) {
	b.t.Helper()
	eventually(b.t, "the page says "+what, func() bool { return strings.Contains(b.text(), what) })
}

// press presses the button or the link with that text, or opens the section with that title, as soon as it exists.
func (b *tab) press(text string) {
	b.t.Helper()
	b.find("a button "+text, `[...document.querySelectorAll("button, a, summary")].find((e) => e.innerText.trim() === `+strconv.Quote(text)+`)`, "e.click()")
}

// pressFor presses the button that begins with a text and says whom it means. It may show only the beginning of a long name.
func (b *tab) pressFor(text, name string) {
	b.t.Helper()
	const begin = 20
	b.find("a button "+text+" with a name", `[...document.querySelectorAll("button")].find((e) => e.textContent.startsWith(`+strconv.Quote(text+" ")+
		`) && e.textContent.includes(`+strconv.Quote(name[:min(len(name), begin)])+`))`, "e.click()")
}

// find waits for an element and does something with it, called e. Both are one step of the page, as a live page may
// replace an element between look-up and use. Scripts have run when the page is complete.
func (b *tab) find(name, element, do string) {
	b.t.Helper()
	eventually(b.t, "the page has "+name, func() bool {
		return try[bool](b, `((e) => { if (e) { `+do+` } return Boolean(e); })(document.readyState === "complete" && `+element+`)`)
	})
}

// in finds the first element of a selector.
func (b *tab) in(selector, do string) {
	b.t.Helper()
	b.find(selector, `document.querySelector(`+strconv.Quote(selector)+`)`, do)
}

// click clicks on an element.
func (b *tab) click(element string) {
	b.t.Helper()
	b.in(element, "e.click()")
}

// fill types a text into a field that is empty.
func (b *tab) fill(field, text string) {
	b.t.Helper()
	b.in(field, "e.focus()")
	b.do(chromedp.KeyEvent(text))
}

// set gives a field a value at once, as a picker does.
func (b *tab) set(field, value string) {
	b.t.Helper()
	b.in(field, "e.value = "+strconv.Quote(value))
}

// looks checks that the page fits into windows of all sizes, and takes screenshots of it, light and dark.
func (b *tab) looks(name string) {
	b.t.Helper()
	for _, scheme := range []string{"dark", "light"} {
		for _, width := range []int64{320, 390, 1280} {
			b.look(width, scheme)
			eventually(b.t, fmt.Sprintf("%s fits into %d pixels", name, width), func() bool { // the window changes first, then the page
				return ask[bool](b, `document.documentElement.scrollWidth <= innerWidth`)
			})
			b.shoot(fmt.Sprintf("%s-%s-%d", name, scheme, width))
		}
	}
}

// fits checks that the page needs no horizontal scroll bar.
func (b *tab) fits() {
	b.t.Helper()
	if ask[bool](b, `document.documentElement.scrollWidth > innerWidth`) {
		b.t.Errorf("the page is wider than its window: %s", ask[string](b, `[...document.querySelectorAll("header *, main *")].find((e) => e.getBoundingClientRect().right > innerWidth)?.outerHTML.slice(0, 300) ?? ""`))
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

var shots = flag.String("shots", "", "folder for pictures of the console's pages")

// shoot takes a screenshot of the whole page, if the flag names a folder for it.
func (b *tab) shoot(name string) {
	b.t.Helper()
	if *shots == "" {
		return
	}
	picture, err := chromedp.Run(b, chromedp.FullScreenshot(100))
	if err == nil {
		err = os.WriteFile(filepath.Join(*shots, name+".png"), picture, 0o644)
	}
	if err != nil {
		b.t.Fatal(err)
	}
}
