package redisimport

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
)

func TestSourceKeepsItsUserAndDatabaseAfterAReconnect(t *testing.T) {
	ctx, addr := t.Context(), node.Standalone(t)
	admin, err := Dial(addr)
	must.OK(t, err)
	defer admin.Close()
	for _, row := range []struct{ user, rule, password string }{{"ann", ">pw", "pw"}, {"open", "nopass", ""}} {
		must.OK(t, admin.Client.ACLSetUser(ctx, row.user, "on", row.rule, "~*", "+@all").Err())
		source := &Source{Network: "tcp", Addr: addr, User: row.user, Password: row.password}
		c := &client{server: source.seed()}
		defer c.close()
		inBatch := func() string { return fmt.Sprint(c.batch(ctx, 3, []call{{"CLIENT", "INFO"}})) }
		alone := func() string { return fmt.Sprint(c.do(ctx, "CLIENT", "INFO").Result()) }
		for i, clientInfo := range []func() string{inBatch, inBatch, alone} {
			if got := clientInfo(); !strings.Contains(got, " user="+row.user+" ") || !strings.Contains(got, " db=3 ") {
				t.Errorf("connection %d of %s: %s", i, row.user, got)
			}
			if killed := admin.Client.ClientKillByFilter(ctx, "USER", row.user); killed.Val() == 0 {
				t.Fatal(killed)
			}
		}
	}
}
