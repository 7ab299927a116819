//go:build gate

package web

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/integration/node/browser"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// consoleForm is a form with what a user enters. KEY stands for a name that is unique to the row.
type consoleForm struct {
	path   string // where the form is sent
	page   string
	setup  string // commands, separated by semicolons
	input  string // name=value, separated by semicolons; a checkbox needs no value
	button string // a selector; the default is the first button for path
	result string
}

const (
	streamPage   = "/stream?key=KEY"
	groupPage    = "/group?key=KEY&group=g"
	workflowPage = "/workflow?key=KEY&id=w"

	withStream     = "XADD KEY 1000 f v; XADD KEY 2000 f v; XADD KEY 3000 f v;"
	withGroup      = withStream + "XGROUP CREATE KEY g 0;"
	withPending    = withGroup + "XREADGROUP GROUP g ann COUNT 1 STREAMS KEY >;"
	withQueue      = withGroup + "XQ.SET KEY GROUP g ACKWAIT 600000;"
	failure        = "XREADGROUP GROUP g ann COUNT 1 STREAMS KEY >; XQ.NACK KEY g ann FATAL IDS 1 1000-0;"
	withLetter     = withQueue + "XQ.ALTER KEY GROUP g DEADLETTER 3 {KEY}.dead;" + failure
	withStep       = "XQ.SCHEDULE KEY gate IN 3600000 * f v; XQ.SCHEDULE KEY w/a/0 AFTER g 1 gate * type a;"
	withParkedStep = "XGROUP CREATE KEY g 0 MKSTREAM; XQ.SET KEY GROUP g ACKWAIT 600000 HISTORY 600000; XSETID KEY 9999999999999-0;" +
		"XQ.SCHEDULE KEY w/a/0 AFTER g 0 * type a; XREADGROUP GROUP g ann BLOCK 60000 STREAMS KEY >; XQ.NACK KEY g ann FATAL IDS 1 9999999999999-1;"
	withImport = `MILLRACE MOVEREPORT {"name":"old","in_step":true,`
)

// The page of a form with a preview is opened with a preview of other values than the input.
var nodeForms = []consoleForm{
	{path: "/streams/make", page: "/streams", input: "name=KEY; group=g", result: "Created stream KEY with consumer group g"},
	{path: "/streams/make", page: "/streams", input: "name=KEY; shards=2", button: "form:has([name=shards]) button", result: "Created topic KEY"},
	{path: "/stream/add", page: streamPage, setup: withStream, input: "fields=do=mail", result: "Added "},
	{path: "/stream/again", page: "/entry?key=KEY&id=1000-0", setup: withStream, result: "Added a copy"},
	{path: "/stream/delete", page: "/entry?key=KEY&id=1000-0", setup: withStream, result: "Deleted 1 entry"},
	{path: "/stream/trim", page: streamPage, setup: withStream, input: "keep=1", result: "Trimmed 2 entries"},
	{path: "/stream/remove", page: streamPage, setup: withStream, result: "Deleted stream KEY"},
	{path: "/stream/cancel", page: streamPage, setup: "XQ.SCHEDULE KEY later IN 3600000 * f v", result: "Canceled later"},
	{path: "/stream/cron", page: streamPage + "&name=old&cron=@daily&fields=f%3Dv", setup: withStream, input: "name=new", result: "Scheduled new"},
	{path: "/stream/keep", page: streamPage + "&entries=100", setup: withStream, input: "entries=2", result: "KEY MAXLEN 2"},

	{path: "/letters/back", page: "/letters", setup: withLetter, result: "Redrove 1 dead letter"},
	{path: "/letters/delete", page: "/letters", setup: withLetter, result: "Deleted 1 dead letter"},
	{path: "/letters/chosen", page: "/letters", setup: withLetter, input: "letter", result: "Redrove 1 dead letter"},

	{path: "/group/make", page: streamPage, setup: withStream, input: "name=crew; from=new", result: "Created consumer group crew"},
	{path: "/group/make", page: groupPage + "&at=2001-01-01T00:00", setup: withGroup, input: "name=crew", result: "Created consumer group crew"},
	{path: "/group/move", page: groupPage + "&at=2001-01-01T00:00", setup: withGroup + "XADD KEY 1000000000000 f v", input: "at=2002-01-01T00:00", result: "4 entries"},
	{path: "/group/pause", page: groupPage, setup: withQueue, result: "Paused"},
	{path: "/group/resume", page: groupPage, setup: withQueue + "XQ.PAUSE KEY g", result: "Resumed"},
	{path: "/group/skip", page: groupPage, setup: withGroup, result: "Skipped 3 entries"},
	{path: "/group/remove", page: groupPage, setup: withGroup, result: "Deleted consumer group g"},
	{path: "/group/drop", page: groupPage, setup: withPending, result: "Deleted consumer ann"},
	{path: "/group/give", page: groupPage, setup: withPending, input: "name=bob", result: "Reassigned 1 entry to bob"},
	{path: "/group/release", page: groupPage, setup: withPending, result: "Released 1 entry"},
	{path: "/group/pending", page: groupPage, setup: withPending, input: "id", result: "Acknowledged 1 entry"},
	{path: "/group/policy", page: streamPage + "&group=g&wait=5", setup: withQueue, input: "wait=7", result: "ACKWAIT 7000"},

	{path: "/job/cancel", page: groupPage + "&state=waiting", setup: withQueue, input: "id", result: "job 1000-0"},
	{path: "/job/retry", page: "/job?key=KEY&group=g&id=1000-0", setup: withQueue + failure, result: "1 job"},

	{path: "/workflow/retry", page: workflowPage, setup: withParkedStep, result: "Retried 1 step"},
	{path: "/workflow/cancel", page: workflowPage, setup: withStep, result: "Cancelled workflow w"},
	{path: "/workflow/forget", page: workflowPage, setup: withStep + "XQ.WORKFLOW CANCEL KEY w; XQ.WORKFLOW INFO KEY w BLOCK 60000", result: "Forgot workflow w"},

	{path: "/key/deadline", page: "/key?key=KEY", setup: "SET KEY v", input: "in=5; unit=m", result: "Set the TTL of KEY to 5 min"},
	{path: "/key/delete", page: "/key?key=KEY", setup: "SET KEY v", result: "Deleted key KEY"},

	{path: "/users/change", page: "/users?user=KEY&may=all", input: "may=look; keys=a; password", result: "New password for KEY"},
	{path: "/users/switch", page: "/users?user=KEY", setup: "ACL SETUSER KEY on", result: "Disabled user KEY"},
	{path: "/users/delete", page: "/users?user=KEY", setup: "ACL SETUSER KEY on", result: "Deleted user KEY"},
	{path: "/users/logout", page: "/users", setup: "CLIENT SETNAME console/other", result: "Logged out default"},
	{path: "/clients/end", page: "/clients?text=KEY", setup: "CLIENT SETNAME KEY", result: "Disconnected"},

	{path: "/history/mark", page: "/history", input: "text=shop 4.19", result: "Added annotation: shop 4.19"},
	{path: "/moving/stop", page: "/moving", setup: withImport + `"id":"a","stage":"following"}`, result: "Stopping the import"},
	{path: "/moving/forget", page: "/moving", setup: withImport + `"id":"a","stage":"moved"}`, result: "Dismissed the import"},
	{path: "/moving/switch", page: "/moving", setup: withImport + `"id":"b","stage":"following"}`, result: "Requested the cutover"},
	{path: "/nodes/backup", page: "/nodes", result: "Started backup"},
}

// scriptedForms are sent by the page's script, which shows the result in place.
var scriptedForms = []consoleForm{
	{path: "/run", page: "/terminal", input: "command=BLPOP empty 0.3", result: "(nil)"},
	{path: "/tail", page: "/channels", input: "pattern=KEY", result: "Subscribed to KEY"},
	{path: "/channels/publish", page: "/channels", input: "channel=KEY; message=hello", result: "Published"},
}

// otherForms have no row in a table, for the given reason.
var otherForms = map[string]string{
	"/login":  "every row submits it",
	"/logout": "see TestConsoleUsers; repeating it has no effect",
}

func TestEveryConsoleFormHasABrowserTest(t *testing.T) {
	tested := slices.Concat(nodeForms, scriptedForms, clusterForms, cancelingForms)
	for file, route := range map[string]string{"action.go": `\t"(/[^"]+)": `, "console.go": `"POST (/[^"]+)"`} {
		source, err := os.ReadFile("../../server/web/console/" + file)
		must.OK(t, err)
		routes := regexp.MustCompile(route).FindAllStringSubmatch(string(source), -1)
		if len(routes) == 0 {
			t.Errorf("found no routes in %s", file)
		}
		for _, m := range routes {
			if otherForms[m[1]] == "" && !slices.ContainsFunc(tested, func(f consoleForm) bool { return f.path == m[1] }) {
				t.Errorf("the form for %s has no browser test: add a row to nodeForms", m[1])
			}
		}
	}
}

func TestConsoleFormsRunOnceAndKeepTheirInput(t *testing.T) {
	t.Parallel()
	p := startConsole(t)
	runAll(t, p.Client(), "CONFIG SET group-may-lag 1ms; CONFIG SET backup-to "+t.TempDir())
	requireLogin(t, p)
	tryForms(t, p, nodeForms, (*formUser).submitsTwice)
	tryForms(t, p, scriptedForms, (*formUser).entersTwice)
}

// Live updates keep restored input and a selection, and show what a colleague has changed.
func TestConsoleFormsSurviveLiveUpdates(t *testing.T) {
	t.Parallel()
	p := startConsole(t)
	c := p.Client()
	runAll(t, c, strings.ReplaceAll(withPending, "KEY", "s")+"XGROUP CREATECONSUMER s g bob; XQ.SET s REFUSE 50")
	b := browser.Open(t, p.Console())
	hasValue := func(field, want string) {
		t.Helper()
		if got := browser.Ask[string](b, `document.querySelector("`+field+`").value`); got != want {
			t.Errorf("%s has %q, want %q", field, got, want)
		}
	}
	b.Open("/stream?key=s")
	b.Set("[name=keep]", "many")
	b.Click("[action^='/stream/trim'] button")
	b.WaitForText("Failed: ")
	runAll(t, c, "XADD s * f first")
	b.WaitForText("f first")
	hasValue("[name=keep]", "many")

	b.Press("Edit retention")
	b.Fill("[name=entries]", "100")
	b.WaitForText("MAXLEN 100 REFUSE 50")
	runAll(t, c, "XQ.ALTER s REFUSE 500")
	b.WaitForText("MAXLEN 100 REFUSE 500")
	b.Press("Apply")
	b.WaitForText("Applied: XQ.SET s MAXLEN 100 REFUSE 500")

	b.Open("/group?key=s&group=g")
	b.Set("[name=consumer]", "bob")
	runAll(t, c, "XGROUP CREATECONSUMER s g abe")
	b.WaitForText("abe")
	hasValue("[name=consumer]", "bob")
}

// ADDR stands for a node other than the console's, and JOINER for one that waits to be added.
var clusterForms = []consoleForm{
	{path: "/nodes/split", page: "/nodes", button: "[aria-label='Split partition 1']", result: "Splitting partition 1"},
	{path: "/nodes/merge", page: "/nodes", button: "[aria-label='Merge partition 2']", result: "Merging partition 2"},
	{path: "/nodes/add", page: "/nodes", input: "addr=JOINER", result: "Added node"},
	{path: "/nodes/restart", page: "/nodes", button: "[aria-label='Restart ADDR']", result: "Restarting ADDR"},
	{path: "/nodes/remove", page: "/nodes", input: "sure=ADDR", button: "form:has([name=sure][placeholder='ADDR']) button", result: "Removed node ADDR"},
}

func TestConsoleClusterFormsRunOnce(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	c, joiner := node.NewCluster(t, "--partitions", "2"), ports.Reserve(t)
	waiting, err := node.Launch(node.Command(node.Program(t), t.TempDir(), "--cluster-addr", joiner, "--cluster-secret", "s", "--join", "wait"))
	node.Own(t, waiting, err)
	requireLogin(t, c.Nodes[0].Server)
	tryForms(t, c.Nodes[0].Server, clusterForms, (*formUser).submitsTwice, "ADDR", c.Nodes[1].Addr, "JOINER", joiner)
}

// These operations cannot finish, because the node DOWN is down. It has a replica of partition 2, and none of partition 1.
var cancelingForms = []consoleForm{
	{path: "/nodes/cancel", page: "/nodes", setup: "MILLRACE SPLIT 2", result: "Canceled the slot migration"},
	{path: "/nodes/place", page: "/nodes", setup: "MILLRACE PLACE 1 FIRST SECOND DOWN", result: "Partition 1 is pinned"},
	{path: "/nodes/keep", page: "/nodes", result: "Canceled the removal"},
}

func TestConsoleCancelingFormsRunOnce(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	c := node.NewCluster(t, "--partitions", "3")
	first := c.Nodes[0]
	fourth := node.NewServer(t, t.TempDir(), "--cluster-addr", ports.Reserve(t), "--cluster-secret", "s", "--join", c.Nodes[1].Args[len(c.Nodes[1].Args)-1])
	var report overview.Report
	await := func(what string, holds func() bool) {
		waittest.Until(t, what, func() bool {
			report = overview.Report{}
			return json.Unmarshal([]byte(node.MustDo(t, first.Client(), "MILLRACE", "OVERVIEW").(string)), &report) == nil && holds()
		})
	}
	nodeAt := func(addr string) (found overview.Node) {
		if i := slices.IndexFunc(report.Nodes, func(n overview.Node) bool { return n.Addr == addr }); i >= 0 {
			found = report.Nodes[i]
		}
		return found
	}
	await("the fourth node has joined", func() bool { return nodeAt(fourth.Addr).State == "up" })
	names := []string{"FIRST", nodeAt(first.Addr).ID, "SECOND", nodeAt(c.Nodes[1].Addr).ID, "THIRD", nodeAt(c.Nodes[2].Addr).ID, "DOWN", nodeAt(fourth.Addr).ID}
	runAll(t, first.Client(), strings.NewReplacer(names...).Replace("MILLRACE PLACE 1 FIRST SECOND THIRD; MILLRACE PLACE 2 FIRST SECOND DOWN"))
	await("the partitions are placed", func() bool {
		return !slices.ContainsFunc(report.Leaders[1:], func(l overview.Leader) bool { return !l.Pinned || l.Moves != nil || len(l.Voters) != 3 })
	})
	fourth.Kill()
	await("the fourth node is down", func() bool { return nodeAt(fourth.Addr).State == "down" })
	requireLogin(t, first.Server)
	tryForms(t, first.Server, cancelingForms[:2], (*formUser).submitsTwice, names...)

	operator := first.ClientAs("default", "x")
	runAll(t, operator, strings.NewReplacer(names...).Replace(cancelingForms[1].setup))
	var removal sync.WaitGroup // it replies only when the node has left
	defer removal.Wait()
	defer operator.Close()
	removal.Go(func() { operator.Do(t.Context(), "MILLRACE", "REMOVE", nodeAt(c.Nodes[2].Addr).ID) })
	tryForms(t, first.Server, cancelingForms[2:], (*formUser).submitsTwice)
}

// formUser tries forms in a browser, as a user with a password.
type formUser struct {
	*browser.Tab
	t      *testing.T
	server *node.Server
}

// requireLogin sets passwords, and logs the browser in.
func requireLogin(t *testing.T, p *node.Server) {
	runAll(t, p.Client(), "ACL SETUSER ops on >x ~* &* +@all; ACL SETUSER default >x")
	u := &formUser{browser.Open(t, p.Console()), t, p}
	u.Open("/login")
	u.logIn()
}

// tryForms tries each form in a new tab. names alternates placeholders and their values.
func tryForms(t *testing.T, p *node.Server, forms []consoleForm, finish func(*formUser, consoleForm), names ...string) {
	for i, f := range forms {
		fill := strings.NewReplacer(append([]string{"KEY", fmt.Sprint("row", i)}, names...)...).Replace
		f = consoleForm{f.path, fill(f.page), fill(f.setup), fill(f.input), fill(f.button), fill(f.result)}
		f.button = cmp.Or(f.button, fmt.Sprintf(`button[formaction^=%q], form[action^=%[1]q] button:not([formaction])`, f.path))
		t.Run(f.path[1:], func(t *testing.T) {
			u := &formUser{browser.Open(t, p.Console()), t, p}
			u.try(f, finish)
		})
	}
}

// try fills a form, and submits it after the login has ended. It then calls finish.
func (u *formUser) try(f consoleForm, finish func(*formUser, consoleForm)) {
	c := u.server.ClientAs("default", "x")
	defer c.Close()
	runAll(u.t, c, f.setup)
	if strings.HasPrefix(f.setup, withImport) && strings.Contains(f.setup, "following") {
		defer keepSending(c, f.setup)()
	}
	u.Open(f.page)
	input, err := json.Marshal(strings.FieldsFunc(f.input, func(r rune) bool { return r == ';' }))
	must.OK(u.t, err)
	u.In(f.button, `for (const pair of `+string(input)+`) {
		const [name, ...value] = pair.trim().split("=");
		const all = e.form.elements[name], field = all instanceof RadioNodeList && all[0].type !== "radio" ? all[0] : all;
		if (field.type === "checkbox") field.checked = true; else field.value = value.join("=");
	}`)
	before, changes := u.input(f), u.changes()
	u.leave(f.button, post(`"/logout"`, "null")+"e.click()")
	u.logIn()
	u.WaitForText("Not submitted: your login had ended")
	u.hasInput(f, before, "a login")
	if u.changes() != changes {
		u.t.Errorf("%s ran without being submitted again", f.path)
	}
	finish(u, f)
}

// submitsTwice has a form refused, and then sends it twice, with its confirmation if it has one.
func (u *formUser) submitsTwice(f consoleForm) {
	if f.input != "" {
		before := u.input(f)
		u.leave(f.button, `for (const token of document.querySelectorAll("[name=_once], [name=_apply]")) token.value = "earlier.x"; e.click()`)
		u.WaitForText("Not submitted: the node has restarted")
		u.hasInput(f, before, "a refusal")
	}
	changes := u.changes()
	twice := `addEventListener("submit", () => {` +
		post(`e.getAttribute("formaction") ?? e.form.getAttribute("action")`, "new URLSearchParams(new FormData(e.form, e))") + `}); e.click()`
	u.leave(f.button, twice)
	if browser.Ask[bool](u.Tab, `!!document.querySelector("[name=_back]")`) {
		u.leave("main form button", twice)
	}
	if said := browser.Ask[string](u.Tab, `document.getElementById("said").textContent || document.querySelector("h1").textContent`); !strings.Contains(said, f.result) {
		u.t.Errorf("%s says %q, want %q", f.path, said, f.result)
		return
	}
	if strings.Contains(u.Text(), "Nothing has been changed yet") {
		u.t.Errorf("%s still shows its preview", f.path)
	}
	waittest.Until(u.t, "the change is logged", func() bool { return u.changes() > changes })
	if n := u.changes() - changes; n != 1 {
		u.t.Errorf("%s ran %d times", f.path, n)
	}
}

// entersTwice presses Enter twice, and adds the second half of a double click.
func (u *formUser) entersTwice(f consoleForm) {
	name, _, _ := strings.Cut(f.input, "=")
	u.Fill("main [name="+name+"]", "\r\r")
	u.In(f.button, `e.dispatchEvent(new MouseEvent("click", { detail: 2, bubbles: true, cancelable: true }))`)
	u.WaitForText(f.result)
	if strings.Contains(u.Text(), "(stopped)") {
		u.t.Errorf("%s was stopped", f.path)
	}
}

// post returns JavaScript that sends a form and waits for the response.
func post(address, body string) string {
	return `const request = new XMLHttpRequest(); request.open("POST", ` + address + `, false); request.send(` + body + `);`
}

// leave runs JavaScript on an element, and waits for the next page.
func (u *formUser) leave(element, do string) {
	u.In(element, "if (!window.left) { window.left = true; "+do+" }")
	waittest.Until(u.t, "the next page has loaded", func() bool {
		return browser.Try[bool](u.Tab, `!window.left && document.readyState === "complete"`)
	})
}

func (u *formUser) logIn() {
	u.leave("form.login", `e.elements.user.value = "ops"; e.elements.password.value = "x"; e.requestSubmit()`)
}

// input returns the visible fields of a form.
func (u *formUser) input(f consoleForm) string {
	u.In(f.button, `window.input = [...e.form.elements].filter((f) => f.matches("input:not([type=hidden]), textarea, select"))
		.map((f) => f.name + "=" + f.value + (f.checked ? " checked" : "")).join("; ")`)
	return browser.Ask[string](u.Tab, "window.input")
}

func (u *formUser) hasInput(f consoleForm, want, after string) {
	if got := u.input(f); got != want {
		u.t.Errorf("after %s, %s has %s, want %s", after, f.path, got, want)
	}
}

// changes counts the actions that have run.
func (u *formUser) changes() int { return strings.Count(u.server.Log(), "changed in the console") }

func runAll(t *testing.T, c goredis.Client, commands string) {
	for command := range strings.SplitSeq(commands, ";") {
		if words := strings.Fields(command); len(words) > 0 {
			node.MustDo(t, c, redisconn.Args(words)...)
		}
	}
}

// keepSending repeats a command until stop is called, as an import repeats its report.
func keepSending(c goredis.Client, command string) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var sender sync.WaitGroup
	sender.Go(func() {
		for tick := time.Tick(200 * time.Millisecond); ctx.Err() == nil; {
			select {
			case <-tick:
				c.Do(ctx, redisconn.Args(strings.Fields(command))...)
			case <-ctx.Done():
			}
		}
	})
	return func() {
		cancel()
		sender.Wait()
	}
}
