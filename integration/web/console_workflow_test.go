//go:build gate

package web

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/integration/node/browser"
)

func TestConsoleLayoutOfAWorkflow(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	p := startConsole(t)
	c := p.Client()
	pay := addOrder(t, c)
	node.MustDo(t, c, "XQ.NACK", "s", "g", "ann", "FATAL", "IDS", 1, pay, "ERROR", hostile+strings.Repeat("x", 300))

	// A wide row with long names, and then a long chain.
	id := strings.ReplaceAll(hostile, "/", "")
	previous := "a/7/pay/0"
	for i := range 110 {
		name := fmt.Sprint(id, "/", id, i, "/0")
		node.MustDo(t, c, "XQ.SCHEDULE", "s", name, "AFTER", "g", 1, previous, "*", "type", fmt.Sprint(id, i))
		if i >= 10 {
			previous = name
		}
	}

	readable(t, p, "workflow", map[string]string{
		"list":  at("/workflows", "s", ""),
		"small": at("/workflow", "s", "") + "&id=a/7",
		"large": at("/workflow", "s", "") + "&id=" + url.QueryEscape(id),
	})

	b := browser.Open(t, p.Console())
	b.Open(at("/group", "s", "g"))
	b.Press("Workflows")
	b.Press("a/7")
	b.Press("pay")
	b.WaitForText("Step a/7/pay/0 of the workflow")
	b.Press("a/7")
	b.WaitForText("Timeline")
	node.MustDo(t, c, "XQ.WORKFLOW", "CANCEL", "s", "a/7")
	b.WaitForText("Forget workflow") // by a live update
}
