//go:build gate

package web

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/integration/node/browser"
)

// Task: dead-letter jobs that fail too often. The page builds the command as the user types, and sends it on request.
func TestConsoleMakesAWorkQueue(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	p := startConsole(t)
	c := p.Client()
	node.MustDo(t, c, "XGROUP", "CREATE", hostile, hostile, "0", "MKSTREAM")
	b := browser.Open(t, p.Console())
	b.Open(at("/stream", hostile, ""))
	b.WaitForText("Redelivery off")
	b.Press("Edit")
	b.WaitForText("ACKWAIT 30000 DEADLETTER 5")
	b.In("[name=times]", `e.value = ""`)
	b.Fill("[name=times]", "7")
	b.WaitForText("Max deliveries 7")
	b.WaitForText("ACKWAIT 30000 DEADLETTER 7")
	b.Press("Preview command")
	b.In("#policy:target", `e.id`) // the page has scrolled to the form
	b.CheckLayout("policy")
	b.Press("Apply")
	b.WaitForText("Applied: XQ.SET")
	b.WaitForText("Max deliveries 7")
	if info := fmt.Sprint(node.MustDo(t, c, "XQ.INFO", hostile)); !strings.Contains(info, "ACKWAIT 30000 DEADLETTER 7 {"+hostile+"}.dead") {
		t.Errorf("the group has %q", info)
	}
}

// Task: retry after a mail server outage. Thousands of dead letters are requeued by cause, and the page shows the progress.
func TestConsoleRequeuesDeadLetters(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	p := startConsole(t)
	c := p.Client()
	const many = 3000
	group := "g" + hostile
	node.MustDo(t, c, "XGROUP", "CREATE", "jobs", group, "0", "MKSTREAM")
	node.MustDo(t, c, "XQ.SET", "jobs", "GROUP", group, "ACKWAIT", "60000", "DEADLETTER", "3", "{jobs}.dead")
	causes := []string{"smtp: connection refused", hostile, ""}
	for i := range many {
		id := node.MustDo(t, c, "XADD", "jobs", "*", "to", "ann")
		node.MustDo(t, c, "XREADGROUP", "GROUP", group, "w", "STREAMS", "jobs", ">")
		node.MustDo(t, c, "XQ.NACK", "jobs", group, "w", "FATAL", "IDS", "1", id, "ERROR", causes[i%3])
	}
	b := browser.Open(t, p.Console())
	b.Open(at("/stream", "{jobs}.dead", ""))
	b.WaitForText("Select all 3,000 dead letters")
	b.WaitForText("rejected by a consumer, with no error message")
	b.CheckLayout("letters")
	b.Click("#letters tbody tr:first-child input")
	b.Press("Redrive selected")
	b.WaitForText("Redrove 1,000 dead letters.")
	b.WaitForText("Select all 2,000 dead letters")
	if browser.Ask[bool](b, `document.querySelectorAll("#letters :checked").length > 0`) {
		t.Error("the next letters with that cause are already chosen")
	}
	b.Click("[name=all]")
	b.Press("Redrive selected")
	b.WaitForText("Redrove 2,000 dead letters.")
	b.WaitForText("No entries.")
	b.WaitForText("Redrove 2,000 dead letters.") // still shown after the live update
	if n := node.MustDo(t, c, "XPENDING", "jobs", group).([]any)[0]; n != int64(many) {
		t.Errorf("%v entries were sent back", n)
	}
}

// The dead letter page shows an entry's content before the cause of its failure, and an expanded dead letter stays open while new ones
// arrive.
func TestConsoleShowsDeadLetters(t *testing.T) {
	t.Parallel()
	p := startConsole(t)
	c := p.Client()
	giveUp := func(stream, customer, why string) {
		id := node.MustDo(t, c, "XADD", stream, "*", "customer", customer, hostile, hostile)
		node.MustDo(t, c, "XREADGROUP", "GROUP", "crew", "w", "STREAMS", stream, ">")
		node.MustDo(t, c, "XQ.NACK", stream, "crew", "w", "FATAL", "IDS", "1", id, "ERROR", why)
	}
	for _, stream := range []string{"jobs", "mails"} {
		node.MustDo(t, c, "XGROUP", "CREATE", stream, "crew", "0", "MKSTREAM")
		node.MustDo(t, c, "XQ.SET", stream, "GROUP", "crew", "ACKWAIT", "60000", "DEADLETTER", "3", "{"+stream+"}.dead")
	}
	b := browser.Open(t, p.Console())
	b.Open("/letters")
	b.WaitForText("No dead letters.")
	giveUp("jobs", "48213", "card declined")
	giveUp("mails", "48214", "no such address")
	giveUp("mails", "48215", "no such address")
	b.WaitForText("Redrive 2")
	b.Fill("main [name=text]", "customer=none") // typing searches, although the form's action has a fragment
	b.WaitForText("No matching dead letters.")
	b.Open("/letters?text=customer%3D48213")
	b.Click("main td.whole a")
	b.WaitForText("Original entry")
	b.WaitForText("Deliveries\n1")
	giveUp("jobs", "48216", "card declined")
	b.WaitForText("Dead letters\n4\n")
	b.WaitForText("Original entry")
	b.Fits()
	b.Press("Redrive to crew")
	b.WaitForText("Redrove 1 dead letter.")
	b.Open("/letters")
	b.Press("Delete 2")
	b.WaitForText("Delete 2 dead letters from {mails}.dead?")
	b.Press("Delete 2 dead letters")
	b.WaitForText("Deleted 2 dead letters.")
	b.Click("[name=letter]")
	b.Press("Delete selected")
	b.Press("Delete 1 dead letter")
	b.WaitForText("No dead letters.")
}
