//go:build gate

package integration

import (
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"
	"github.com/redis/go-redis/v9"
)

// at returns the URL of a page for a stream and a group.
func at(path, stream, group string) string {
	return path + "?" + url.Values{"db": {"0"}, "key": {stream}, "group": {group}}.Encode()
}

// addPast adds customer entries with IDs one second apart, the last one a second in the past.
func addPast(t *testing.T, c *redis.Client, stream string, n int) (first int64) {
	t.Helper()
	first = time.Now().Add(-time.Duration(n) * time.Second).UnixMilli()
	for i := range n {
		mustDo(t, c, "XADD", stream, first+int64(i)*1000, "customer", 48000+i, "amount", "9.99")
	}
	return first
}

// Tasks of an on-call operator: find out why a group lags and unblock it; find one customer's entry and its status; and replay from a
// point in time.
func TestConsoleGetsALateGroupGoing(t *testing.T) {
	trial(t)
	t.Parallel()
	p := serve(t, t.TempDir())
	c := p.client()
	first := addPast(t, c, "payments", 300)
	mustDo(t, c, "CONFIG", "SET", "group-may-lag", "1ms")
	mustDo(t, c, "XGROUP", "CREATE", "payments", "ledger", "0")
	mustDo(t, c, "XREADGROUP", "GROUP", "ledger", "ann", "COUNT", "20", "STREAMS", "payments", ">")
	b := browse(t, p.console())

	b.open(at("/group", "payments", "ledger"))
	b.waitForText("ann has been idle since")
	b.waitForText("holds 20 pending entries that no other consumer will receive.")
	b.waitForText("Lag\n280")
	b.shoot("group-late")
	b.fill("form[action*='/group/give'] [name=name]", "bob")
	b.press("Reassign 20 entries")
	b.waitForText("Reassigned 20 entries to bob. The consumer receives reassigned entries when it reads its pending entries")
	if held := mustDo(t, c, "XPENDING", "payments", "ledger", "-", "+", "100", "bob").([]any); len(held) != 20 {
		t.Errorf("bob holds %d entries", len(held))
	}

	b.press("payments")
	b.waitForText("Add entry")
	b.fill("main [name=text]", "customer=48025")
	b.press("Search")
	b.waitForText("Matches: 1 · Scanned: 300 · Search complete")
	b.click("td.time a")
	b.waitForText("5 entries ahead of it")
	b.shoot("stream-entry")
	b.press("Add a copy")
	b.waitForText("Added a copy as")

	b.open(at("/group", "payments", "ledger"))
	b.set("[name=at]", time.UnixMilli(first+10_500).Format("2006-01-02T15:04:05"))
	b.press("Preview")
	b.waitForText("entries would be redelivered. Nothing has been changed yet.")
	b.press("Reset position")
	b.waitForText("Reset the position of ledger:")
	b.waitForText("entries will be redelivered.")

	poison := fmt.Sprint(first, "-0")
	for range 6 {
		mustDo(t, c, "XCLAIM", "payments", "ledger", "bob", "0", poison)
	}
	b.open("/")
	b.waitForText("has delivered entry " + poison + " 7 times without an acknowledgment.")
	b.shoot("overview-failing-entry")
	b.press("Acknowledge for ledger")
	b.press("Acknowledge 1 entry")
	b.waitForText("Acknowledged 1 entry.")
	if n := mustDo(t, c, "XPENDING", "payments", "ledger", poison, poison, "1").([]any); len(n) != 0 {
		t.Errorf("still pending: %v", n)
	}
}

// The page asks for confirmation before any irreversible action, and shows the number of affected entries.
func TestConsoleAsksBeforeItDestroys(t *testing.T) {
	trial(t)
	t.Parallel()
	p := serve(t, t.TempDir())
	c := p.client()
	addPast(t, c, hostile, 30)
	mustDo(t, c, "XGROUP", "CREATE", hostile, hostile, "0")
	mustDo(t, c, "XREADGROUP", "GROUP", hostile, hostile, "COUNT", "25", "STREAMS", hostile, ">")
	b := browse(t, p.console())
	for _, width := range []int64{1280, 320} {
		b.emulate(width, "dark")
		for _, path := range []string{"/streams", "/find?text=script", at("/stream", hostile, ""), at("/group", hostile, hostile)} {
			b.open(path)
			b.waitForText(`<script>document.title="owned"</script>`)
			b.fits()
			b.shoot(fmt.Sprintf("hostile-%s-%d", strings.Trim(path[:7], "/?"), width))
		}
	}
	b.click("[name=all]")
	mustDo(t, c, "XGROUP", "CREATECONSUMER", hostile, hostile, "newcomer")
	b.waitForText("newcomer") // the live update must preserve the selection
	if !ask[bool](b, `document.querySelector("[name=all]").checked`) {
		t.Fatal("the choice is lost when the page changes")
	}
	b.press("Acknowledge 25")
	b.waitForText("Acknowledge 25 entries for consumer group")
	if n := mustDo(t, c, "XPENDING", hostile, hostile).([]any)[0]; n != int64(25) {
		t.Fatalf("%v entries are pending before the answer", n)
	}
	b.press("Acknowledge 25 entries")
	b.waitForText("Acknowledged 25 entries.")
	b.press("Skip to end")
	b.waitForText("Skip 5 undelivered entries for")
	b.press("Skip 5 entries")
	b.waitForText("Skipped 5 entries.")
	b.pressFor("Delete group", hostile)
	b.waitForText("with 0 pending entries?")
	b.press("Delete group")
	b.waitForText("Deleted consumer group")
	b.waitForText("No consumer groups.")
	b.press("Trim or delete")
	b.pressFor("Delete stream", hostile)
	b.waitForText("with 30 entries and 0 consumer groups?")
	b.press("Go back")
	b.waitForText("No consumer groups.")
	if n := mustDo(t, c, "XLEN", hostile); n != int64(30) {
		t.Errorf("%v entries are left", n)
	}
}

// Streams are searched as the user types, even when there are many.
func TestConsoleFindsStreams(t *testing.T) {
	trial(t)
	t.Parallel()
	p := serve(t, t.TempDir())
	c := p.client()
	for i := range 250 {
		mustDo(t, c, "XADD", "stream:"+strconv.Itoa(i), "*", "f", "v")
	}
	mustDo(t, c, "XGROUP", "CREATE", "stream:77", "crew", "$")
	b := browse(t, p.console())
	b.open("/streams?by=name")
	b.waitForText("250 streams")
	b.press("Next page")
	b.waitForText("Previous page")
	b.fill("main [name=text]", "crew")
	b.waitForText("1 of 250 streams")
	b.waitForText("stream:77")
	b.fits()
	b.fill("main [name=text]", kb.ArrowDown)
	b.fill(":focus", kb.Enter)
	b.waitForText("First entry")
}

// Each entry has its own page, which stays open while other entries are added, and even after the entry is deleted.
func TestConsoleKeepsAnOpenedEntry(t *testing.T) {
	t.Parallel()
	p := serve(t, t.TempDir())
	c := p.client()
	id := mustDo(t, c, "XADD", "jobs", "*", "do", "mail to ann").(string)
	b := browse(t, p.console())
	b.open("/find?text=" + id) // there is only one such entry
	b.waitForText("The stream has no consumer groups.")
	for range 60 { // more than one page of the entry list
		mustDo(t, c, "XADD", "jobs", "*", "do", "other")
	}
	b.waitForText("Next entry")
	b.waitForText("mail to ann")
	mustDo(t, c, "XDEL", "jobs", id)
	b.waitForText("This entry has been deleted or trimmed")
	b.waitForText("mail to ann")
}
