package console_test

import (
	"bufio"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
)

func TestTerminalRunsOneCommandPerLine(t *testing.T) {
	c, r := emptyConsole(t)
	c.Must(t, "SET {k}a 1")
	c.Must(t, "SET {k}b 2")
	r.Says(r.Open("/run", url.Values{"command": {"DEL {k}a\nGET \"{k}b"}}), "line 2: unbalanced quotes", true)
	page := r.Open("/run", url.Values{"command": {"DEL {k}a\r\n\r\nGET {k}b\r\nSELECT 1\nGET {k}b\n"}})
	r.Says(page, "(integer) 1\ndb0> GET {k}b\n\"2\"\ndb0> SELECT 1\nOK\ndb1> GET {k}b\n(nil)", true)
	r.Says(r.Open("/run", url.Values{"command": {"QUIT\nDEL {k}b"}}), "(1 more line was not run)", true)
}

func TestConsoleSubscribesToANameWithBrackets(t *testing.T) {
	c, r := emptyConsole(t)
	resp, err := r.HTTP.PostForm(r.Base+"/tail", url.Values{"pattern": {"room[1]"}})
	must.OK(t, err)
	defer resp.Body.Close()
	lines := bufio.NewScanner(resp.Body)
	if !lines.Scan() || resp.StatusCode != http.StatusOK {
		t.Fatal(resp.Status, lines.Err())
	}
	c.Must(t, "PUBLISH room1 other")
	c.Must(t, "PUBLISH room[1] hello")
	if !lines.Scan() || !strings.HasSuffix(lines.Text(), "room[1]  hello") {
		t.Errorf("got %q, %v", lines.Text(), lines.Err())
	}
}

func TestConsoleAddsTheFieldsOfAJSONObject(t *testing.T) {
	c, r := emptyConsole(t)
	for _, row := range []struct{ text, says, fields string }{
		{`{"url": "/?a=b", "n": 1, "to": {"x": [1]}}`, "Added", `[url /?a=b n 1 to {"x":[1]}]`},
		{" {\"a\": \"b=c\",\r\n \"d\": null}", "Added", "[a b=c d null]"},
		{`{"id": "1-1", "fields": [["f", "v"]]}`, "Added", "[f v]"},
		{`body={"a": "b=c"}`, "Added", `[body {"a": "b=c"}]`},
		{`{"url": "/?a=b"`, "invalid JSON", ""},
		{`[{"a": "="}, {"a": 2}]`, "one JSON object", ""},
		{"{}", "at least one field", ""},
	} {
		c.Must(t, "DEL s")
		r.Submits("/stream/add?key=s", "fields="+url.QueryEscape(row.text), row.says)
		got := ""
		for _, e := range c.Do(t, "XRANGE s - +").([]any) {
			got += fmt.Sprint(e.([]any)[1])
		}
		if got != row.fields {
			t.Errorf("%s: got %s, want %s", row.text, got, row.fields)
		}
	}
}

func TestConsoleCompletesHalfABackoff(t *testing.T) {
	c, r := emptyConsole(t)
	c.Must(t, "XGROUP CREATE s g 0 MKSTREAM")
	for form, want := range map[string]string{
		"first=120": "BACKOFF 120000 120000", "first=5": "BACKOFF 5000 60000", "longest=0.5": "BACKOFF 500 500",
		"first=120&longest=60": "the first backoff exceeds the longest",
	} {
		r.Shows("/stream?key=s&group=g&wait=30&"+form, want)
	}
}
