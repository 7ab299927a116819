package console_test

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server"
	"github.com/millrace-io/millrace/server/nodetest"
	"github.com/millrace-io/millrace/server/servertest"
)

// An import reports to one node. The others show its move and take orders for it, and show a user what that user may know.
func TestConsoleOfAnyNodeHasTheMove(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends its commands one at a time")
	t.Parallel()
	nodes, _ := nodetest.ThreeNodesOn(t, server.Outside(nil), servertest.OnHTTP("auto"))
	importer := nodetest.Dial(t, nodes[0])
	report := func(stage string) string {
		t.Helper()
		text := `{"id":"a","name":"old","stage":"` + stage + `","in_step":true,"clients":1,"programs":[{"name":"checkout","clients":1}],` +
			`"error":"a value","left_behind":[{"kind":"values of a module","count":1,"examples":["cfg:ui"]}]}`
		must.OK(t, importer.SendWords("MILLRACE", "MOVEREPORT", text))
		order, err := importer.Next()
		must.OK(t, err)
		return fmt.Sprint(order)
	}
	importer.Must(t, "ACL SETUSER guest on >x ~* +@read +@connection +millrace|overview")
	admin, guest := nodes[1].Reader(t, ""), nodes[2].Reader(t, "guest:x")
	admin.Says(admin.Open("/", nil), `href="/moving"`, false)
	admin.Says(admin.Open("/moving", nil), "No import from Redis is running", true)
	// The node takes an import for gone when a page has taken longer than it may be silent. The next report brings it back.
	shows := func(r *servertest.Reader, path string, form url.Values, text string) (page string) {
		t.Helper()
		waittest.Until(t, path+" says "+text, func() bool {
			report("following")
			page = r.Open(path, form)
			return strings.Contains(page, text)
		})
		return page
	}
	admin.Says(shows(admin, "/", nil, "The import from old is in sync."), `href="/moving">Import`, true)
	all, brief := shows(admin, "/moving", nil, "You can cut over now"), shows(guest, "/moving", nil, "You can cut over now")
	for _, text := range []string{"checkout", "cfg:ui", "a value", "/moving/switch", "/moving/stop"} {
		admin.Says(all, text, true)
		guest.Says(brief, text, false)
	}
	form := url.Values{"id": {"a"}, "name": {"old"}, "to": {"/moving"}}
	guest.Says(guest.Open("/moving/switch", form), "Failed: ", true)
	shows(admin, "/moving/forget", form, "Failed: ")
	shows(admin, "/moving/stop", form, "Stop the import from old?")
	if order := report("following"); order != "" {
		t.Errorf("nothing was ordered, and the import gets %q", order)
	}
	waittest.Until(t, "the import is told to switch", func() bool {
		admin.Open("/moving/switch", form)
		return report("following") == "switch"
	})
	report("moved")
	admin.Says(admin.Open("/moving/forget", form), "No import from Redis is running", true)

	must.OK(t, importer.SendWords("MILLRACE", "MOVEREPORT", strings.Repeat(" ", 64<<10+1)))
	if reply, err := importer.Next(); !strings.Contains(fmt.Sprint(reply), "the limit is 65536 bytes") {
		t.Errorf("%v, %v", reply, err)
	}
}
