package server

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/config"
)

// CONFIG SET requirepass holds on all nodes, also on those whose settings have another password.
func TestPasswordIsChangedOnAllNodes(t *testing.T) {
	t.Parallel()
	own := func(c *config.Config) { c.RequirePass = "old" }
	first := start(t, newDisk(), clustered(nil), own)
	second := start(t, newDisk(), clustered(first), own)
	ping := func(p *process, password string) any {
		c := dial(t, p)
		if password != "" {
			c.do(t, "AUTH "+password)
		}
		return c.do(t, "PING")
	}
	before := "old"
	for i, password := range []string{"new", "old", ""} {
		at, other := first, second
		if i == 1 {
			at, other = second, first
		}
		c := dial(t, at)
		c.must(t, "AUTH "+before)
		if err := c.sendWords("CONFIG", "SET", "requirepass", password); err != nil {
			t.Fatal(err)
		}
		if got, err := c.receive(); got != "OK" {
			t.Fatal(got, err)
		}
		for _, p := range []*process{at, other} {
			waittest.Until(t, fmt.Sprintf("%q is the password", password), func() bool { return ping(p, password) == "PONG" })
			if got := fmt.Sprint(ping(p, before)); password != "" && !strings.HasPrefix(got, "NOAUTH ") {
				t.Errorf("with the password %q, after it was changed to %q: %s", before, password, got)
			}
		}
		before = password
	}
}
