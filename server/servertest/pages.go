package servertest

import (
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// Reader is a user of the console without a browser.
type Reader struct {
	t     *testing.T
	HTTP  http.Client
	Base  string
	login string // user:password, or ""
}

// NewReader returns a user of the console at an address. login is user:password, or empty.
func NewReader(t *testing.T, addr, login string) *Reader {
	t.Helper()
	jar, err := cookiejar.New(nil) // has what was said after an action
	must.OK(t, err)
	client := http.Client{Timeout: waittest.Patience, Jar: jar, Transport: &http.Transport{DisableKeepAlives: true}}
	return &Reader{t, client, "http://" + addr, login}
}

// Open returns a page as it is shown. With a form it presses a button first.
func (r *Reader) Open(path string, form url.Values) string {
	r.t.Helper()
	return html.UnescapeString(r.Source(path, form))
}

// Source is like Open, but leaves the HTML escaped.
func (r *Reader) Source(path string, form url.Values) string {
	r.t.Helper()
	method, body := http.MethodGet, io.Reader(nil)
	if form != nil {
		method, body = http.MethodPost, strings.NewReader(form.Encode())
	}
	req, err := http.NewRequest(method, r.Base+path, body)
	must.OK(r.t, err)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if user, password, ok := strings.Cut(r.login, ":"); ok {
		req.SetBasicAuth(user, password)
	}
	resp, err := r.HTTP.Do(req)
	must.OK(r.t, err)
	defer resp.Body.Close()
	page, err := io.ReadAll(resp.Body)
	must.OK(r.t, err)
	return string(page)
}

// Says checks that a page has a text, or has it not.
func (r *Reader) Says(page, text string, does bool) {
	r.t.Helper()
	if strings.Contains(page, text) != does {
		r.t.Errorf("says %q: %v, want %v\n%s", text, !does, does, page)
	}
}

// Shows checks that a page has the texts, and no key of a shard.
func (r *Reader) Shows(path string, texts ...string) {
	r.t.Helper()
	page := r.Open(path, nil)
	r.Says(page, "shard{", false)
	for _, text := range texts {
		r.Says(page, text, true)
	}
}

// Submits checks the result of an action.
func (r *Reader) Submits(path, form, text string) {
	r.t.Helper()
	values, err := url.ParseQuery(form + "&to=/terminal")
	if err != nil {
		r.t.Fatal(err)
	}
	r.Says(r.Open(path, values), text, true)
}
