package control_test

import (
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/stats"
)

func TestMemoryDoctor(t *testing.T) {
	const mib = 1 << 20
	for _, row := range []struct {
		name string
		m    stats.Memory
		want []string // beginnings of the lines
	}{
		{"all is well", stats.Memory{Used: 100 * mib, Peak: 100 * mib, Resident: 110 * mib, Limit: 200 * mib}, []string{"Nothing"}},
		{"a small node", stats.Memory{Used: 5 * mib, Peak: 60 * mib, Resident: 60 * mib}, []string{"Nothing"}},
		{"full", stats.Memory{Used: 195 * mib, Peak: 195 * mib, Resident: 200 * mib, Limit: 200 * mib}, []string{"Memory usage is at or near maxmemory"}},
		{"much was deleted", stats.Memory{Used: 100 * mib, Peak: 400 * mib, Resident: 300 * mib}, []string{"Peak", "Resident"}},
	} {
		lines := strings.Split(strings.TrimSpace(replyText(t, statsNode{f: &stats.Node{Memory: row.m}}, "MEMORY DOCTOR")), "\n")
		if len(lines) != len(row.want) {
			t.Errorf("%s: %q", row.name, lines)
			continue
		}
		for i, want := range row.want {
			if !strings.HasPrefix(lines[i], want) {
				t.Errorf("%s: %q, want %s", row.name, lines[i], want)
			}
		}
	}
}
