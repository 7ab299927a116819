//go:build gate

package integration

import (
	"fmt"
	"strings"
	"testing"
)

// Task: dead-letter jobs that fail too often. The page builds the command as the user types, and sends it on request.
func TestConsoleMakesAWorkQueue(t *testing.T) {
	trial(t)
	t.Parallel()
	p := serve(t, t.TempDir())
	c := p.client()
	mustDo(t, c, "XGROUP", "CREATE", hostile, hostile, "0", "MKSTREAM")
	b := browse(t, p.console())
	b.open(at("/stream", hostile, ""))
	b.waitForText("Redelivery off")
	b.press("Edit")
	b.waitForText("ACKWAIT 30000 DEADLETTER 5")
	b.in("[name=times]", `e.value = ""`)
	b.fill("[name=times]", "7")
	b.waitForText("Max deliveries 7")
	b.waitForText("ACKWAIT 30000 DEADLETTER 7")
	b.press("Preview command")
	b.in("#policy:target", `e.id`) // the page has scrolled to the form
	b.checkLayout("policy")
	b.press("Apply")
	b.waitForText("Applied: XQ.SET")
	b.waitForText("Max deliveries 7")
	if info := fmt.Sprint(mustDo(t, c, "XQ.INFO", hostile)); !strings.Contains(info, "ACKWAIT 30000 DEADLETTER 7 {"+hostile+"}.dead") {
		t.Errorf("the group has %q", info)
	}
}

// Task: retry after a mail server outage. Thousands of dead letters are requeued by cause, and the page shows the progress.
func TestConsoleRequeuesDeadLetters(t *testing.T) {
	trial(t)
	t.Parallel()
	p := serve(t, t.TempDir())
	c := p.client()
	const many = 3000
	group := "g" + hostile
	mustDo(t, c, "XGROUP", "CREATE", "jobs", group, "0", "MKSTREAM")
	mustDo(t, c, "XQ.SET", "jobs", "GROUP", group, "ACKWAIT", "60000", "DEADLETTER", "3", "{jobs}.dead")
	causes := []string{"smtp: connection refused", hostile, ""}
	for i := range many {
		id := mustDo(t, c, "XADD", "jobs", "*", "to", "ann")
		mustDo(t, c, "XREADGROUP", "GROUP", group, "w", "STREAMS", "jobs", ">")
		mustDo(t, c, "XQ.NACK", "jobs", group, "w", "FATAL", "IDS", "1", id, "ERROR", causes[i%3])
	}
	b := browse(t, p.console())
	b.open(at("/stream", "{jobs}.dead", ""))
	b.waitForText("Select all 3,000 dead letters")
	b.waitForText("rejected by a consumer, with no error message")
	b.checkLayout("letters")
	b.click("#letters tbody tr:first-child input")
	b.press("Redrive selected")
	b.waitForText("Redrove 1,000 dead letters.")
	b.waitForText("Select all 2,000 dead letters")
	if ask[bool](b, `document.querySelectorAll("#letters :checked").length > 0`) {
		t.Error("the next letters with that cause are already chosen")
	}
	b.click("[name=all]")
	b.press("Redrive selected")
	b.waitForText("Redrove 2,000 dead letters.")
	b.waitForText("No entries.")
	b.waitForText("Redrove 2,000 dead letters.") // still shown after the live update
	if n := mustDo(t, c, "XPENDING", "jobs", group).([]any)[0]; n != int64(many) {
		t.Errorf("%v entries were sent back", n)
	}
}

// The dead letter page shows an entry's content before the cause of its failure, and an expanded dead letter stays open while new ones
// arrive.
func TestConsoleShowsDeadLetters(t *testing.T) {
	t.Parallel()
	p := serve(t, t.TempDir())
	c := p.client()
	giveUp := func(stream, customer, why string) {
		id := mustDo(t, c, "XADD", stream, "*", "customer", customer, hostile, hostile)
		mustDo(t, c, "XREADGROUP", "GROUP", "crew", "w", "STREAMS", stream, ">")
		mustDo(t, c, "XQ.NACK", stream, "crew", "w", "FATAL", "IDS", "1", id, "ERROR", why)
	}
	for _, stream := range []string{"jobs", "mails"} {
		mustDo(t, c, "XGROUP", "CREATE", stream, "crew", "0", "MKSTREAM")
		mustDo(t, c, "XQ.SET", stream, "GROUP", "crew", "ACKWAIT", "60000", "DEADLETTER", "3", "{"+stream+"}.dead")
	}
	b := browse(t, p.console())
	b.open("/letters")
	b.waitForText("No dead letters.")
	giveUp("jobs", "48213", "card declined")
	giveUp("mails", "48214", "no such address")
	giveUp("mails", "48215", "no such address")
	b.waitForText("Redrive 2")
	b.fill("main [name=text]", "customer=none") // typing searches, although the form's action has a fragment
	b.waitForText("No matching dead letters.")
	b.open("/letters?text=customer%3D48213")
	b.click("main td.whole a")
	b.waitForText("Original entry")
	b.waitForText("Deliveries\n1")
	giveUp("jobs", "48216", "card declined")
	b.waitForText("Dead letters\n4\n")
	b.waitForText("Original entry")
	b.fits()
	b.press("Redrive to crew")
	b.waitForText("Redrove 1 dead letter.")
	b.open("/letters")
	b.press("Delete 2")
	b.waitForText("Delete 2 dead letters from {mails}.dead?")
	b.press("Delete 2 dead letters")
	b.waitForText("Deleted 2 dead letters.")
	b.click("[name=letter]")
	b.press("Delete selected")
	b.press("Delete 1 dead letter")
	b.waitForText("No dead letters.")
}
