//go:build gate

package web

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/integration/node/browser"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// hostile is a name that would inject markup into a page that does not escape it.
const hostile = `<script>document.title="owned"</script>'"><img src=x onerror=alert(1)>` + "\xff\u202e"

func TestConsoleShowsHostileNamesAsText(t *testing.T) {
	t.Parallel()
	p := startConsole(t)
	c := p.Client()
	old := time.Now().Add(-10*time.Hour - time.Minute).UnixMilli() // the displayed age stays the same for an hour
	node.MustDo(t, c, "XADD", hostile, old, "f", "v")
	node.MustDo(t, c, "XGROUP", "CREATE", hostile, hostile, "0")

	b := browser.Open(t, p.Console())
	for _, scheme := range []string{"light", "dark"} {
		for _, width := range []int64{1280, 400, 320} {
			b.Emulate(width, scheme)
			b.Open("/")
			b.WaitForText(" is 10 hours behind")
			b.WaitForText(`<script>document.title="owned"</script>`)
			b.Fits()
			b.Shoot(fmt.Sprintf("overview-%s-%d", scheme, width))
		}
	}
	if title := browser.Ask[string](b, `document.title`); !strings.Contains(title, "hours behind") {
		t.Errorf("the title is %q", title)
	}
	if n := browser.Ask[int](b, `document.querySelectorAll("main script, main img").length`); n != 0 {
		t.Errorf("a name has made %d elements", n)
	}
	// The page updates automatically with changes made by other clients.
	node.MustDo(t, c, "XGROUP", "SETID", hostile, hostile, "$")
	b.WaitForText("Healthy: accepting writes, no consumer group is lagging.")
}

// Task: decide whether this node can be restarted. The first line gives the answer, and one button restarts the node.
func TestConsoleSaysWhetherANodeCanBeRestarted(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	c := node.NewCluster(t)
	client := c.Nodes[0].Client()
	node.MustDo(t, client, "XADD", "jobs", "*", "do", "mail")
	node.MustDo(t, client, "XGROUP", "CREATE", "jobs", "crew", "0")
	b := browser.Open(t, c.Nodes[0].Console())
	b.Open("/nodes")
	b.WaitForText("Any node can be restarted now, one at a time.")
	other := c.Nodes[1].Client()
	id := node.InfoField(t, other, "server", "run_id")
	b.Click("[aria-label='Restart " + c.Nodes[1].Addr + "']")
	b.WaitForText("Restarting " + c.Nodes[1].Addr)
	node.AwaitRestart(t, other, id)
	b.WaitForText("Any node can be restarted now, one at a time.")
	id = node.InfoField(t, client, "server", "run_id")
	b.Click("[aria-label='Restart " + c.Nodes[0].Addr + "']")
	b.WaitForText("This node also serves the console")
	node.AwaitRestart(t, client, id)
	b.WaitForText("Any node can be restarted now, one at a time.")
	b.Shoot("nodes")
	c.Nodes[2].Kill()
	b.WaitForText("Restarting any node now would stop writes: " + c.Nodes[2].Addr + " is down")
	b.Open("/")
	b.WaitForText("Node " + c.Nodes[2].Addr + " has been down since")
	b.Emulate(320, "dark")
	b.Fits()
	b.Shoot("overview-node-down")
	for path, wantText := range map[string]string{
		"/streams": "jobs", at("/stream", "jobs", ""): "Add entry", at("/group", "jobs", "crew"): "crew", "/keys": "No keys.", "/clients": "client", "/channels": "channel",
	} {
		b.Open(path)
		b.WaitForText(wantText)
		b.Fits()
	}
	c.Nodes[1].Kill()
	b.Open("/")
	b.WaitForText(": no partition has a leader.") // "No client can write", perhaps with a time
	b.Shoot("overview-no-majority")
	b.Open(at("/stream", "jobs", ""))
	b.WaitForText("A quorum (a majority of the nodes) must be up.")
	b.Shoot("stream-no-majority")
	b.Press("Nodes")
	b.WaitForText(": no partition has a leader. Do not restart any running node: ")
}

// The start page of a new server offers first steps to try. Each step shows its reply next to it, and the replies stay visible.
func TestConsoleRunsTheFirstSteps(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	p := startConsole(t)
	b := browser.Open(t, p.Console())
	b.Open("/")
	for i, reply := range []string{`-0"`, "OK", `"ann"`, `"w1"`} {
		step := `document.querySelectorAll(".steps li")[` + string(rune('0'+i)) + `]`
		browser.Ask[bool](b, step+`.querySelector("button").click() === undefined`)
		waittest.Until(t, "the reply "+reply, func() bool {
			return strings.Contains(browser.Ask[string](b, step+`.querySelector("output").textContent`), reply)
		})
	}
	b.WaitForText("Healthy") // the page now shows a server in use
	if text := b.Text(); !strings.Contains(text, `"w1"`) {
		t.Errorf("the replies have disappeared:\n%s", text)
	}

	b.Open("/terminal")
	b.Fill("#command", "XLEN jobs\r")
	b.WaitForText("(integer) 1")
	b.Fill("#command", "MONITOR\r")
	b.WaitForText("Stop")
	b.Press("Stop")
	b.WaitForText("(stopped)")
	b.Fill("#command", "xgroup createc")
	b.WaitForText("Creates a consumer in a consumer group.")
	b.CheckLayout("terminal")
}
