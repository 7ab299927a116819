//go:build gate

package integration

import (
	"fmt"
	"strings"
	"testing"
)

func TestSwitchIsPressedInTheConsole(t *testing.T) {
	trial(t)
	t.Parallel()
	p := serve(t, t.TempDir())
	b := browse(t, p.console())
	m := beginConsoleImport(t, p)
	b.open("/")
	b.press("The import from " + m.addr)
	b.waitForText("You can cut over now")
	b.waitForText("checkout")
	b.checkLayout("moving-in-step")
	mustDo(t, m.old, "SET", "far1", "written while the page was open")
	b.press("Cut over to Millrace")
	if err := m.said.end(); err != nil {
		t.Fatalf("%v: %s", err, m.said)
	}
	b.waitForText("millrace import --undo-fence --from redis://" + m.addr)
	b.checkLayout("moving-moved")
	sameAnswers(t, m.old, p.client())
	if err := m.old.Set(t.Context(), "string", "new", 0).Err(); err == nil {
		t.Error("the Redis still takes writes")
	}
	known, log := fmt.Sprint(mustDo(t, p.client(), "MILLRACE", "MOVES")), p.log()
	if strings.Contains(known+log, "sesame") || strings.Contains(known, "millrace-import") || strings.Contains(strings.ToLower(log), "movereport") {
		t.Errorf("the node has the password, counts the import as a client, or logs reports:\n%s\n%s", known, log)
	}
}

func TestImportIsStoppedInTheConsole(t *testing.T) {
	trial(t)
	t.Parallel()
	p := serve(t, t.TempDir())
	b := browse(t, p.console())
	m := beginConsoleImport(t, p)
	b.open("/moving")
	b.press("Stop import")
	b.click("button[name=yes]")
	if err := m.said.end(); err == nil || !strings.Contains(m.said.String(), "stopped from the console") {
		t.Fatalf("%v: %s", err, m.said)
	}
	b.waitForText("was stopped at")
	b.checkLayout("moving-stopped")
	mustDo(t, m.old, "SET", "string", "new")
}

func TestConsoleSaysThatAnImportIsGone(t *testing.T) {
	trial(t)
	t.Parallel()
	p := serve(t, t.TempDir())
	b := browse(t, p.console())
	m := beginConsoleImport(t, p)
	b.open("/moving")
	b.waitForText("You can cut over now")
	if err := m.cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = m.said.end() // it was killed
	b.waitForText("stopped reporting")
	b.checkLayout("moving-silent")
}
