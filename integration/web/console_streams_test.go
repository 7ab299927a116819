//go:build gate

package web

import (
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/integration/node/browser"
	"github.com/millrace-io/millrace/internal/testing/goredis"
)

// at returns the URL of a page for a stream and a group.
func at(path, stream, group string) string {
	return path + "?" + url.Values{"db": {"0"}, "key": {stream}, "group": {group}}.Encode()
}

// addPast adds customer entries with IDs one second apart, the last one a second in the past.
func addPast(t *testing.T, c goredis.Client, stream string, n int) (first int64) {
	t.Helper()
	first = time.Now().Add(-time.Duration(n) * time.Second).UnixMilli()
	for i := range n {
		node.MustDo(t, c, "XADD", stream, first+int64(i)*1000, "customer", 48000+i, "amount", "9.99")
	}
	return first
}

// Tasks of an on-call operator: find out why a group lags and unblock it; find one customer's entry and its status; and replay from a
// point in time.
func TestConsoleGetsALateGroupGoing(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	p := startConsole(t)
	c := p.Client()
	first := addPast(t, c, "payments", 300)
	node.MustDo(t, c, "CONFIG", "SET", "group-may-lag", "1ms")
	node.MustDo(t, c, "XGROUP", "CREATE", "payments", "ledger", "0")
	node.MustDo(t, c, "XREADGROUP", "GROUP", "ledger", "ann", "COUNT", "20", "STREAMS", "payments", ">")
	b := browser.Open(t, p.Console())

	b.Open(at("/group", "payments", "ledger"))
	b.WaitForText("ann has been idle since")
	b.WaitForText("holds 20 pending entries that no other consumer will receive.")
	b.WaitForText("Lag\n280")
	b.Shoot("group-late")
	b.Fill("form[action*='/group/give'] [name=name]", "bob")
	b.Press("Reassign 20 entries")
	b.WaitForText("Reassigned 20 entries to bob. The consumer receives reassigned entries when it reads its pending entries")
	if held := node.MustDo(t, c, "XPENDING", "payments", "ledger", "-", "+", "100", "bob").([]any); len(held) != 20 {
		t.Errorf("bob holds %d entries", len(held))
	}

	b.Press("payments")
	b.WaitForText("Add entry")
	b.Fill("main [name=text]", "customer=48025")
	b.Press("Search")
	b.WaitForText("Matches: 1 · Scanned: 300 · Search complete")
	b.Click("td.time a")
	b.WaitForText("5 entries ahead of it")
	b.Shoot("stream-entry")
	b.Press("Add a copy")
	b.WaitForText("Added a copy as")

	b.Open(at("/group", "payments", "ledger"))
	b.Set("[name=at]", time.UnixMilli(first+10_500).Format("2006-01-02T15:04:05"))
	b.Press("Preview")
	b.WaitForText("entries would be redelivered. Nothing has been changed yet.")
	b.Press("Reset position")
	b.PressFor("Redeliver", "entries")
	b.WaitForText("Reset the position of ledger:")
	b.WaitForText("entries will be redelivered.")

	poison := fmt.Sprint(first, "-0")
	for range 6 {
		node.MustDo(t, c, "XCLAIM", "payments", "ledger", "bob", "0", poison)
	}
	b.Open("/")
	b.WaitForText("has delivered entry " + poison + " 7 times without an acknowledgment.")
	b.Shoot("overview-failing-entry")
	b.Press("Acknowledge for ledger")
	b.Press("Acknowledge 1 entry")
	b.WaitForText("Acknowledged 1 entry.")
	if n := node.MustDo(t, c, "XPENDING", "payments", "ledger", poison, poison, "1").([]any); len(n) != 0 {
		t.Errorf("still pending: %v", n)
	}
}

// The page asks for confirmation before any irreversible action, and shows the number of affected entries.
func TestConsoleAsksBeforeItDestroys(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	p := startConsole(t)
	c := p.Client()
	addPast(t, c, hostile, 30)
	node.MustDo(t, c, "XGROUP", "CREATE", hostile, hostile, "0")
	node.MustDo(t, c, "XREADGROUP", "GROUP", hostile, hostile, "COUNT", "25", "STREAMS", hostile, ">")
	b := browser.Open(t, p.Console())
	for _, width := range []int64{1280, 320} {
		b.Emulate(width, "dark")
		for _, path := range []string{"/streams", "/find?text=script", at("/stream", hostile, ""), at("/group", hostile, hostile)} {
			b.Open(path)
			b.WaitForText(`<script>document.title="owned"</script>`)
			b.Fits()
			b.Shoot(fmt.Sprintf("hostile-%s-%d", strings.Trim(path[:7], "/?"), width))
		}
	}
	b.Click("[name=all]")
	node.MustDo(t, c, "XGROUP", "CREATECONSUMER", hostile, hostile, "newcomer")
	b.WaitForText("newcomer") // the live update must preserve the selection
	if !browser.Ask[bool](b, `document.querySelector("[name=all]").checked`) {
		t.Fatal("the choice is lost when the page changes")
	}
	b.Press("Acknowledge 25")
	b.WaitForText("Acknowledge 25 entries for consumer group")
	if n := node.MustDo(t, c, "XPENDING", hostile, hostile).([]any)[0]; n != int64(25) {
		t.Fatalf("%v entries are pending before the answer", n)
	}
	b.Press("Acknowledge 25 entries")
	b.WaitForText("Acknowledged 25 entries.")
	b.Press("Skip to end")
	b.WaitForText("Skip 5 undelivered entries for")
	b.Press("Skip 5 entries")
	b.WaitForText("Skipped 5 entries.")
	b.PressFor("Delete group", hostile)
	b.WaitForText("with 0 pending and 0 undelivered entries?")
	b.Press("Delete group")
	b.WaitForText("Deleted consumer group")
	b.WaitForText("No consumer groups.")
	b.Press("Trim or delete")
	b.PressFor("Delete stream", hostile)
	b.WaitForText("with 30 entries and 0 groups?")
	b.Press("Go back")
	b.WaitForText("No consumer groups.")
	if n := node.MustDo(t, c, "XLEN", hostile); n != int64(30) {
		t.Errorf("%v entries are left", n)
	}
}

// Streams are searched as the user types, even when there are many.
func TestConsoleFindsStreams(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	p := startConsole(t)
	c := p.Client()
	for i := range 250 {
		node.MustDo(t, c, "XADD", "stream:"+strconv.Itoa(i), "*", "f", "v")
	}
	node.MustDo(t, c, "XGROUP", "CREATE", "stream:77", "crew", "$")
	b := browser.Open(t, p.Console())
	b.Open("/streams?by=name")
	b.WaitForText("250 streams")
	b.Press("Next page")
	b.WaitForText("Previous page")
	b.Fill("main [name=text]", "crew")
	b.WaitForText("1 of 250 streams")
	b.WaitForText("stream:77")
	b.Fits()
	b.Fill("main [name=text]", kb.ArrowDown)
	b.Fill(":focus", kb.Enter)
	b.WaitForText("First entry")
}

// Each entry has its own page, which stays open while other entries are added, and even after the entry is deleted.
func TestConsoleKeepsAnOpenedEntry(t *testing.T) {
	t.Parallel()
	p := startConsole(t)
	c := p.Client()
	id := node.MustDo(t, c, "XADD", "jobs", "*", "do", "mail to ann").(string)
	b := browser.Open(t, p.Console())
	b.Open("/find?text=" + id) // there is only one such entry
	b.WaitForText("The stream has no consumer groups.")
	for range 60 { // more than one page of the entry list
		node.MustDo(t, c, "XADD", "jobs", "*", "do", "other")
	}
	b.WaitForText("Next entry")
	b.WaitForText("mail to ann")
	node.MustDo(t, c, "XDEL", "jobs", id)
	b.WaitForText("This entry has been deleted or trimmed")
	b.WaitForText("mail to ann")
}
