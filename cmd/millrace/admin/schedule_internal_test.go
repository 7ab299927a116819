package admin

import (
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/redisconn"
)

func TestSyntaxErrorOfAnOlderNodeIsExplained(t *testing.T) {
	const syntax, other = "ERR syntax error", "ERR invalid cron expression"
	for _, row := range []struct {
		when        When
		reply, want string
	}{
		{When{Cron: "@hourly"}, syntax, "--cron requires Millrace 0.5.0 on all nodes"},
		{When{KeepDue: true}, syntax, "--keep-due requires Millrace 0.5.0 on all nodes"},
		{When{Cron: "x"}, other, other},
		{When{}, syntax, syntax},
	} {
		if err := row.when.explain(redisconn.Error(row.reply)); !strings.HasPrefix(err.Error(), row.want) {
			t.Errorf("%+v, %s: %v", row.when, row.reply, err)
		}
	}
}
