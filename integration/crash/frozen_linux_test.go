package crash

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// After a long freeze, a server drops the commands of clients that disconnected in the meantime, because those clients may have resent
// them to another server. A client that is still waiting is served. The frozen time does not count against workers that hold a job.
func TestFrozenServerDropsCommandsOfClientsThatGaveUp(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	before, patient := node.DialRaw(t, p.Addr), node.DialRaw(t, p.Addr)
	patient.Send("XGROUP CREATE jobs crew 0 MKSTREAM\r\nXQ.SET jobs GROUP crew ACKWAIT 3900\r\nXADD jobs 1-0 f v\r\n")
	patient.ExpectOne("+OK\r\n+OK\r\n$3\r\n1-0\r\n")
	patient.Send("XREADGROUP GROUP crew ann STREAMS jobs >\r\n")
	patient.ExpectOne("*1\r\n*2\r\n$4\r\njobs\r\n*1\r\n*2\r\n$3\r\n1-0\r\n*2\r\n$1\r\nf\r\n$1\r\nv\r\n")
	if err := p.Freeze(); err != nil {
		t.Fatal(err)
	}
	waittest.Until(t, "the process stands still", func() bool {
		state, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.Pid()))
		return err == nil && strings.Contains(string(state), ") T ")
	})
	before.Send("INCR given-up\r\n")
	before.Close()
	late := node.DialRaw(t, p.Addr) // the kernel accepts the connection
	late.Send("INCR given-up-late\r\n")
	late.Close()
	patient.Send("INCR waited-for\r\n")
	<-time.After(4 * time.Second) // long enough for the server to distinguish a freeze from a busy machine
	if err := p.Thaw(); err != nil {
		t.Fatal(err)
	}
	patient.ExpectOne(":1\r\n")
	patient.Send("XREADGROUP GROUP crew bob STREAMS jobs >\r\n")
	patient.ExpectOne("*-1\r\n")
	patient.Send("GET given-up\r\nGET given-up-late\r\nGET waited-for\r\n")
	patient.ExpectOne("$-1\r\n$-1\r\n$1\r\n1\r\n")
	p.MustStop()
}
