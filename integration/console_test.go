//go:build gate

package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// hostile is a name that would inject markup into a page that does not escape it.
const hostile = `<script>document.title="owned"</script>'"><img src=x onerror=alert(1)>` + "\xff\u202e"

func TestConsoleShowsHostileNamesAsText(t *testing.T) {
	t.Parallel()
	p := serve(t, t.TempDir())
	c := p.client()
	old := time.Now().Add(-10*time.Hour - time.Minute).UnixMilli() // the displayed age stays the same for an hour
	mustDo(t, c, "XADD", hostile, old, "f", "v")
	mustDo(t, c, "XGROUP", "CREATE", hostile, hostile, "0")

	b := browse(t, p.console())
	for _, scheme := range []string{"light", "dark"} {
		for _, width := range []int64{1280, 400, 320} {
			b.emulate(width, scheme)
			b.open("/")
			b.waitForText(" is 10 hours behind")
			b.waitForText(`<script>document.title="owned"</script>`)
			b.fits()
			b.shoot(fmt.Sprintf("overview-%s-%d", scheme, width))
		}
	}
	if title := ask[string](b, `document.title`); !strings.Contains(title, "hours behind") {
		t.Errorf("the title is %q", title)
	}
	if n := ask[int](b, `document.querySelectorAll("main script, main img").length`); n != 0 {
		t.Errorf("a name has made %d elements", n)
	}
	// The page updates automatically with changes made by other clients.
	mustDo(t, c, "XGROUP", "SETID", hostile, hostile, "$")
	b.waitForText("Healthy: accepting writes, no consumer group is lagging.")
}

// Task: decide whether this node can be restarted. The first line gives the answer, and one button restarts the node.
func TestConsoleSaysWhetherANodeCanBeRestarted(t *testing.T) {
	trial(t)
	t.Parallel()
	c := serveCluster(t)
	client := c.nodes[0].client()
	mustDo(t, client, "XADD", "jobs", "*", "do", "mail")
	mustDo(t, client, "XGROUP", "CREATE", "jobs", "crew", "0")
	b := browse(t, c.nodes[0].console())
	b.open("/nodes")
	b.waitForText("Any node can be restarted now, one at a time.")
	other := c.nodes[1].client()
	id := infoField(t, other, "server", "run_id")
	b.click("[aria-label='Restart " + c.nodes[1].Addr + "']")
	b.waitForText("Restarting " + c.nodes[1].Addr)
	awaitRestart(t, other, id)
	b.waitForText("Any node can be restarted now, one at a time.")
	id = infoField(t, client, "server", "run_id")
	b.click("[aria-label='Restart " + c.nodes[0].Addr + "']")
	b.waitForText("This node also serves the console")
	awaitRestart(t, client, id)
	b.waitForText("Any node can be restarted now, one at a time.")
	b.shoot("nodes")
	c.nodes[2].kill()
	b.waitForText("Restarting any node now would stop writes: " + c.nodes[2].Addr + " is down")
	b.open("/")
	b.waitForText("Node " + c.nodes[2].Addr + " has been down since")
	b.emulate(320, "dark")
	b.fits()
	b.shoot("overview-node-down")
	for path, wantText := range map[string]string{
		"/streams": "jobs", at("/stream", "jobs", ""): "Add entry", at("/group", "jobs", "crew"): "crew", "/keys": "No keys.", "/clients": "client", "/channels": "channel",
	} {
		b.open(path)
		b.waitForText(wantText)
		b.fits()
	}
	c.nodes[1].kill()
	b.open("/")
	b.waitForText(": no partition has a leader.") // "No client can write", perhaps with a time
	b.shoot("overview-no-majority")
	b.open(at("/stream", "jobs", ""))
	b.waitForText("A quorum (a majority of the nodes) must be up.")
	b.shoot("stream-no-majority")
	b.press("Nodes")
	b.waitForText(": no partition has a leader. Do not restart any running node: ")
}

// The start page of a new server offers first steps to try. Each step shows its reply next to it, and the replies stay visible.
func TestConsoleRunsTheFirstSteps(t *testing.T) {
	trial(t)
	t.Parallel()
	p := serve(t, t.TempDir())
	b := browse(t, p.console())
	b.open("/")
	for i, reply := range []string{`-0"`, "OK", `"ann"`, `"w1"`} {
		step := `document.querySelectorAll(".steps li")[` + string(rune('0'+i)) + `]`
		ask[bool](b, step+`.querySelector("button").click() === undefined`)
		waittest.Until(t, "the reply "+reply, func() bool {
			return strings.Contains(ask[string](b, step+`.querySelector("output").textContent`), reply)
		})
	}
	b.waitForText("Healthy") // the page now shows a server in use
	if text := b.text(); !strings.Contains(text, `"w1"`) {
		t.Errorf("the replies have disappeared:\n%s", text)
	}

	b.open("/terminal")
	b.fill("#command", "XLEN jobs\r")
	b.waitForText("(integer) 1")
	b.fill("#command", "MONITOR\r")
	b.waitForText("Stop")
	b.press("Stop")
	b.waitForText("(stopped)")
	b.fill("#command", "xgroup createc")
	b.waitForText("Creates a consumer in a consumer group.")
	b.checkLayout("terminal")
}
