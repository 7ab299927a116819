//go:build gate

package migrate

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/integration/node/browser"
)

func TestSwitchIsPressedInTheConsole(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	b := browser.Open(t, p.Console())
	m := beginConsoleImport(t, p)
	b.Open("/")
	b.Press("The import from " + m.addr)
	b.WaitForText("You can cut over now")
	b.WaitForText("checkout")
	b.CheckLayout("moving-in-step")
	node.MustDo(t, m.old, "SET", "far1", "written while the page was open")
	b.Press("Cut over to Millrace")
	if err := m.said.end(); err != nil {
		t.Fatalf("%v: %s", err, m.said)
	}
	b.WaitForText("millrace import --undo-fence --from redis://" + m.addr)
	b.CheckLayout("moving-moved")
	sameAnswers(t, m.old, p.Client())
	if err := m.old.Set(t.Context(), "string", "new", 0).Err(); err == nil {
		t.Error("the Redis still takes writes")
	}
	known, log := fmt.Sprint(node.MustDo(t, p.Client(), "MILLRACE", "MOVES")), p.Log()
	if strings.Contains(known+log, "sesame") || strings.Contains(known, "millrace-import") || strings.Contains(strings.ToLower(log), "movereport") {
		t.Errorf("the node has the password, counts the import as a client, or logs reports:\n%s\n%s", known, log)
	}
}

func TestImportIsStoppedInTheConsole(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	b := browser.Open(t, p.Console())
	m := beginConsoleImport(t, p)
	b.Open("/moving")
	b.Press("Stop import")
	b.Click("button[name=yes]")
	if err := m.said.end(); err == nil || !strings.Contains(m.said.String(), "stopped from the console") {
		t.Fatalf("%v: %s", err, m.said)
	}
	b.WaitForText("was stopped at")
	b.CheckLayout("moving-stopped")
	node.MustDo(t, m.old, "SET", "string", "new")
}

func TestConsoleSaysThatAnImportIsGone(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	b := browser.Open(t, p.Console())
	m := beginConsoleImport(t, p)
	b.Open("/moving")
	b.WaitForText("You can cut over now")
	if err := m.cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = m.said.end() // it was killed
	b.WaitForText("stopped reporting")
	b.CheckLayout("moving-silent")
}
