package console_test

import (
	"fmt"
	"html"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/nodetest"
	"github.com/millrace-io/millrace/server/servertest"
)

// shownForm is a form as a browser without JavaScript has it.
type shownForm struct {
	url.Values
	t            *testing.T
	reader       *servertest.Reader
	page, action string
}

var (
	inputTags  = regexp.MustCompile(`<input [^>]*>`)
	attributes = regexp.MustCompile(` ([a-z-]+)(?:="([^"]*)")?`)
)

func attributesOf(tag string) url.Values {
	all := url.Values{}
	for _, m := range attributes.FindAllStringSubmatch(tag, -1) {
		all.Set(m[1], html.UnescapeString(m[2]))
	}
	return all
}

// openForm loads a page, and returns its first form that is sent to a path.
func openForm(t *testing.T, r *servertest.Reader, page, path string) *shownForm {
	t.Helper()
	return formIn(t, r, r.Source(page, nil), page, path)
}

func formIn(t *testing.T, r *servertest.Reader, source, page, path string) *shownForm {
	t.Helper()
	f := &shownForm{Values: url.Values{}, t: t, reader: r, page: page}
	markup := regexp.MustCompile(`(?s)<form [^>]*method="post" action="` + path + `.*?</form>`).FindString(source)
	if tag := regexp.MustCompile(`<button [^>]*formmethod="post"[^>]* formaction="` + path + `[^>]*>`).FindString(source); tag != "" {
		button := attributesOf(tag)
		markup = regexp.MustCompile(`(?s)<form [^>]*id="` + button.Get("form") + `".*?</form>`).FindString(source)
		f.action = button.Get("formaction")
		f.Set(button.Get("name"), button.Get("value"))
	} else {
		tag, _, _ := strings.Cut(markup, ">")
		f.action = attributesOf(tag).Get("action")
	}
	if markup == "" {
		t.Fatalf("no form for %s in\n%s", path, source)
	}
	for _, tag := range inputTags.FindAllString(markup, -1) {
		switch input := attributesOf(tag); {
		case input.Get("type") != "checkbox" && input.Get("type") != "radio":
			f.Add(input.Get("name"), input.Get("value"))
		case input.Has("checked") && input.Has("value"):
			f.Add(input.Get("name"), input.Get("value"))
		case input.Has("checked"):
			f.Add(input.Get("name"), "on")
		}
	}
	return f
}

// with fills fields, given as alternating names and values.
func (f *shownForm) with(pairs ...string) *shownForm {
	for i := 0; i < len(pairs); i += 2 {
		f.Set(pairs[i], pairs[i+1])
	}
	return f
}

// send submits the form, and returns the source of the resulting page.
func (f *shownForm) send() string {
	f.t.Helper()
	request, err := http.NewRequest(http.MethodPost, f.reader.Base+f.action, strings.NewReader(f.Encode()))
	must.OK(f.t, err)
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	request.Header.Set("Referer", f.reader.Base+f.page)
	response, err := f.reader.HTTP.Do(request)
	must.OK(f.t, err)
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	must.OK(f.t, err)
	return string(page)
}

func TestFormRunsOnce(t *testing.T) {
	p := startNode(t)
	c, r := nodetest.Dial(t, p), p.Reader(t, "")
	c.Must(t, "XADD s 1 f v")
	add := openForm(t, r, "/stream?key=s", "/stream/add").with("fields", "f=v")
	var clicks sync.WaitGroup
	for range 4 {
		clicks.Go(func() { add.send() })
	}
	clicks.Wait()
	r.Says(add.send(), `role="status">Added `, true)
	c.Expect(t, "XLEN s => 2")
	add.with("fields", "f=other").send()
	openForm(t, r, "/stream?key=s", "/stream/add").with("fields", "f=v").send()
	c.Expect(t, "XLEN s => 4")

	run := openForm(t, r, "/terminal", "/run").with("command", "INCR n")
	for range 2 {
		r.Says(run.send(), "(integer) 1", true)
	}
	r.Says(formIn(t, r, run.send(), "/run", "/run").with("command", "INCR n").send(), "(integer) 2", true)
}

func TestFormFromBeforeARestartDoesNotRun(t *testing.T) {
	before, p := startNode(t), startNode(t)
	form := openForm(t, before.Reader(t, ""), "/streams", "/streams/make").with("name", "orders")
	form.reader = p.Reader(t, "")
	page := form.send()
	form.reader.Says(page, "the node has restarted", true)
	form.reader.Says(formIn(t, form.reader, page, "/streams", "/streams/make").send(), "Created stream orders.", true)
}

func TestNewPasswordSurvivesAReload(t *testing.T) {
	p := startNode(t)
	r := p.Reader(t, "")
	save := openForm(t, r, "/users?user=default&may=all&password=new", "/users/change")
	password := submatches(save.send(), `<pre>(\w+)</pre>`)[0]
	r.Says(save.send(), password, true) // although the browser now needs a login
	c := nodetest.Dial(t, p)
	c.Must(t, "AUTH "+password)
	r.Open("/login", url.Values{"password": {password}})
	r.Says(save.send(), password, true)

	c.Must(t, "ACL SETUSER other on >x ~* &* +@all")
	r.Open("/login", url.Values{"user": {"other"}, "password": {"x"}})
	page := save.send()
	r.Says(page, password, false)
	r.Says(page, "already submitted", true)
	nodetest.Dial(t, p).Must(t, "AUTH "+password)
}

func TestRepeatedLoginHoldsOneSession(t *testing.T) {
	p := startNode(t)
	c, r := nodetest.Dial(t, p), p.Reader(t, "")
	c.Must(t, "ACL SETUSER ann on >x ~* +@all")
	login := openForm(t, r, "/login?to=/users", "/login").with("user", "ann", "password", "x")
	login.send()
	login.reader = p.Reader(t, "") // the browser has dropped the first response, with its cookie
	r.Says(login.send(), "Logged in as ann", true)
	r.Says(r.Open("/users", nil), "Logged in as ann", false)
}

func TestInputSurvivesRefusalsAndLogins(t *testing.T) {
	p := startNode(t)
	c, r := nodetest.Dial(t, p), p.Reader(t, "")
	c.Expect(t, "XADD s 1 f v\nXADD s 2 f v\nACL SETUSER default >x")
	r.Open("/login", url.Values{"password": {"x"}})
	const path, kept = "/stream?key=s", "\n&lt;/textarea&gt;&#34;$1</textarea>"
	add := openForm(t, r, path, "/stream/add").with("fields", `</textarea>"$1`)
	page := add.send()
	r.Says(page, "Failed: ", true)
	r.Says(page, kept, true)
	r.Says(page, "<details open><summary>Add entry", true)

	page = openForm(t, r, "/streams", "/streams/make").with("name", "s", "group", `"><b>`).send()
	if got := formIn(t, r, page, "/streams", "/streams/make").Get("group"); got != `"><b>` {
		t.Errorf("the refused form has the group %q", got)
	}
	r.Says(openForm(t, r, path, "/stream/trim").with("keep", "1").send(), "Go back", true)
	if got := openForm(t, r, path, "/stream/trim").Get("keep"); got != "1" {
		t.Errorf("after Go back, the form keeps %q entries", got)
	}
	page = openForm(t, r, path+"&entries=9", "/stream/keep").with("entries", "many").send()
	r.Says(page, "Failed: Invalid settings", true)
	r.Says(page, `value="many"`, true)

	add = openForm(t, r, path, "/stream/add").with("fields", `</textarea>"$1`)
	r.Open("/logout", url.Values{})
	page = formIn(t, r, add.send(), add.action, "/login").with("password", "wrong").send()
	page = formIn(t, r, page, "/login", "/login").with("password", "x").send()
	r.Says(page, "Not submitted", true)
	r.Says(page, kept, true)
	c.Expect(t, "XLEN s => 2")

	r.Open("/logout", url.Values{})
	r.Says(add.with("fields", strings.Repeat("x", 100_000)).send(), "too large to keep", true)
}

func TestSettingsFormsChangeOnlyEditedFields(t *testing.T) {
	p := startNode(t)
	c, r := nodetest.Dial(t, p), p.Reader(t, "")
	c.Expect(t, `
		XGROUP CREATE s g 0 MKSTREAM
		XQ.SET s GROUP g ACKWAIT 1000 MAXINFLIGHT 5
		XQ.SET s REFUSE 50
		ACL SETUSER ann on ~a +get`)
	for _, row := range []struct{ page, path, field, value, meanwhile, check, want string }{
		{"/stream?key=s&group=g&wait=2", "/group/policy", "wait", "3", "XQ.ALTER s GROUP g MAXINFLIGHT 7", "XQ.INFO s g", "[ACKWAIT 3000 MAXINFLIGHT 7]"},
		{"/stream?key=s&entries=100", "/stream/keep", "entries", "10000", "XQ.ALTER s REFUSE 60000", "XQ.INFO s", "[MAXLEN 10000 REFUSE 60000]"},
		{"/users?user=ann&may=all", "/users/change", "keys", "b", "ACL SETUSER ann +set &news", "ACL GETUSER ann", "-@all +get +set keys ~b channels &news"},
	} {
		form := openForm(t, r, row.page, row.path) // with the preview of another change
		shown, err := url.ParseQuery(form.Get("was"))
		must.OK(t, err)
		for name := range shown {
			form.Set(name, shown.Get(name))
		}
		c.Must(t, row.meanwhile)
		form.with(row.field, row.value, "yes", "yes").send()
		if got := fmt.Sprint(c.Must(t, row.check)); !strings.Contains(got, row.want) {
			t.Errorf("%s: got %s, want %s", row.path, got, row.want)
		}
	}
}

func TestUserGetsWhatTheFormShows(t *testing.T) {
	p := startNode(t)
	c, r := nodetest.Dial(t, p), p.Reader(t, "")
	for _, row := range []struct{ before, fields, want string }{
		{"+@all ~* &*", "may=rules&rules=%2B@stream+-xtrim&keys=*", "commands -@all +@stream -xtrim keys ~* channels  "},
		{"+@all ~* &*", "may=rules&rules=&keys=*", "commands -@all keys"},
		{"+get", "may=all", "commands +@all keys ~* channels &* "},
		{"+get", "may=rules&rules=%2Bget&channels=news+a:*", "commands -@all +get keys  channels &news &a:* "},
		{"+get (+set)", "may=look", "selectors []"},
		{"+get (+set)", "may=look&selectors=on", "selectors [[commands -@all +set"},
	} {
		c.Must(t, "ACL SETUSER ann reset on "+row.before)
		r.Says(openForm(t, r, "/users?user=ann&"+row.fields, "/users/change").send(), "Saved user ann.", true)
		if got := fmt.Sprint(c.Must(t, "ACL GETUSER ann")); !strings.Contains(got, row.want) {
			t.Errorf("%s, then %s: got %s, want %s", row.before, row.fields, got, row.want)
		}
	}

	edit, create := openForm(t, r, "/users?user=ann&may=all", "/users/change"), openForm(t, r, "/users?user=bob&may=all", "/users/change")
	disable := openForm(t, r, "/users?user=ann", "/users/switch")
	c.Expect(t, "ACL DELUSER ann\nACL SETUSER bob")
	r.Says(edit.send(), "there is no user ann", true)
	r.Says(disable.send(), "there is no user ann", true)
	r.Says(create.send(), "user bob already exists", true)

	const own = "/users?user=default&keys=*&may="
	r.Says(r.Open(own+"rules&rules=%2B@all+-flushall", nil), "no longer be able", false)
	r.Says(r.Open(own+"rules&rules=%2B@all+-@admin", nil), "no longer be able", true)
	r.Says(openForm(t, r, own+"look", "/users/change").send(), "Remove your own permission", true)
	c.Must(t, "ACL SETUSER bob on")
}
