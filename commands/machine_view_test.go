package commands_test

import (
	"fmt"
	"testing"
)

// A read on a view runs while later log entries are applied. It must use the level of the view, and with -race it must not
// touch anything that those entries write.
func TestViewIsReadWhileTheMachineChanges(t *testing.T) {
	a := applierAt(2)
	for i := range 100 {
		a.do("SET", fmt.Sprint("k", i), "v")
	}
	scan := a.request("SCAN", "0", "COUNT", "1") // the cursor format changes at level 3
	want := string(a.machine.View().Read(scan, a.now, nil))
	view := a.machine.View()
	a.machine.AtLevel(3)
	if later := string(a.machine.View().Read(scan, a.now, nil)); later == want {
		t.Fatalf("the reply %q does not depend on the level", want)
	}

	got := make(chan string)
	go func() { got <- string(view.Read(scan, a.now, nil)) }()
	a.machine.SetTenure(a.now, false)
	a.machine.Clear()
	if reply := <-got; reply != want {
		t.Errorf("the view of level 2 replies %q, want %q", reply, want)
	}
}
