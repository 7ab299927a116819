package export_test

import (
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/migrate/export"
)

func TestExportForValkeyNeedsTheVersionForSomeFields(t *testing.T) {
	for _, row := range []struct {
		program    string
		size       int
		backLength string // empty if the export must fail
	}{
		{"valkey", 16377, "\x7f\xfe"},
		{"valkey", 16378, ""},
		{"valkey-9", 16378, "\x00\xff\xff"},
		{"Valkey-9.1.0", 16378, "\x7f\xff"},
	} {
		n := newNode(t)
		n.do(0, "XADD", "s", "1", "f", strings.Repeat("x", row.size))
		o, err := export.For(row.program)
		must.OK(t, err)
		o.Match = "*"
		var file strings.Builder
		w := export.NewWriter(&file, o, now)
		must.OK(t, w.Partition(n.machine.State().View()))
		err = w.Close()
		if (err != nil) != (row.backLength == "") || err == nil && !strings.Contains(file.String(), "xxx"+row.backLength) {
			t.Errorf("%s, %d bytes: error %v, or a wrong encoding", row.program, row.size, err)
		}
	}
}
