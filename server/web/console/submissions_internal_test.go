package console

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestSubmissionsAreBoundedForEachUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all submissions
		made := 0
		add := func(user string, size int) *submission {
			made++
			s, _ := all.begin(draftKey(fmt.Sprint(made)), user, digest{})
			result := newResponse()
			result.body.Write(make([]byte, size))
			all.finish(s, result)
			return s
		}
		other, first := add("bob", 1), add("ann", maxResultBytes)
		if add("ann", 1); all.resultOf(first) != nil || all.find(first.key) == nil {
			t.Error("beyond the size limit, only the response should be dropped")
		}
		for range maxSubmissions {
			add("ann", 1)
		}
		if got := len(all.byKey); got != maxSubmissions+1 {
			t.Errorf("%d submissions, want %d", got, maxSubmissions+1)
		}
		if all.resultOf(other) == nil {
			t.Error("one user has displaced the response of another")
		}
		time.Sleep(resultTTL + time.Second)
		if all.resultOf(other) != nil || all.find(other.key) == nil {
			t.Error("after its TTL, only the response should be dropped")
		}
		for i := range maxSubmitters {
			add(fmt.Sprint(i), 1)
		}
		if got := len(all.byKey); got != maxSubmitters {
			t.Errorf("%d submissions, want %d", got, maxSubmitters)
		}
	})
}

func TestDraftFillsEveryKindOfField(t *testing.T) {
	const form = `<form id="f" method="post" action="/a"><input name="t" value="old" required><input type="checkbox" name="c" checked>` +
		`<select name="s"><option selected>1</option><option value="&lt;">less</option></select>`
	const page = `<form method="post" action="/b"><input name="t"></form>` + form + `</form><input type="checkbox" form="f" name="id" value="7">`
	got := prepareForms(page, "e.s", url.Values{formField: {formID(form)}, "t": {"new"}, "s": {"<"}, "id": {"6", "7"}})
	for _, want := range []string{
		`action="/b"><input name="t">`, `<input name="t" required value="new">`, `name="c">`, `<option>1`, `"&lt;" selected>`, `value="7" checked>`,
	} {
		if !strings.Contains(got, want) {
			t.Errorf("no %s in %s", want, got)
		}
	}
}
