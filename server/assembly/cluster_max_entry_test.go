package assembly

import (
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
)

// A command that is larger than cluster-max-entry is refused by any node that it is sent to. Its
// error stands in its place among the replies of the connection, and the command delays no others.
func TestCommandBeyondClusterMaxEntry(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends many megabytes")
	t.Parallel()
	nodes, _ := threeNodes(t, func(c *config.Config) { c.ClusterMaxEntry = 2 << 20 })
	fits, large := strings.Repeat("v", 2<<20-1000), strings.Repeat("v", 2<<20)
	want := func(t *testing.T, c *servertest.Client, replies ...string) {
		t.Helper()
		for i, prefix := range replies {
			reply, err := c.Next()
			text, _ := reply.(string)
			if e, ok := reply.(resptest.Error); ok {
				text = string(e)
			}
			if err != nil || !strings.HasPrefix(text, prefix) {
				t.Errorf("reply %d: %.60q, %v, want %s", i, text, err, prefix)
			}
		}
	}
	const refused = "ERR command of 2097"
	for i, p := range nodes {
		c := dial(t, p)
		must.OK(t, c.SendLines("SET {k}a 1", "SET {k}b "+large, "SET {k}b "+fits, "SET {k}a "+large, "GET {k}a"))
		want(t, c, "OK", refused, "OK", refused, "1")
		half := large[:len(large)/2]
		must.OK(t, c.SendLines("MULTI", "SET {k}c "+half, "SET {k}c "+half, "EXEC", "SET {k}a 2"))
		want(t, c, "OK", "QUEUED", "QUEUED", refused, "OK")
		if n := c.Must(t, "EXISTS {k}c"); n != int64(0) {
			t.Errorf("node %d: a refused transaction was run", i)
		}
	}
	alone := dial(t, start(t, newDisk(), func(c *config.Config) { c.ClusterMaxEntry = 2 << 20 }))
	if reply := alone.Must(t, "SET k "+large); reply != "OK" {
		t.Errorf("a node on its own: %v", reply)
	}
}
