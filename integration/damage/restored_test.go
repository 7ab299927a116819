package damage

import (
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
)

func TestRecoveryPassesNoIntactEntryOfAnImportedStream(t *testing.T) {
	setup := []string{"XGROUP CREATE empty g 0 MKSTREAM", "XSETID empty 600-1 ENTRIESADDED 600"}
	inBubble(t, "XQ.RESTORE", setup, func(t *testing.T, s *site) {
		dump := s.Must(t, "DUMP empty").(string)
		if reply := s.DoWords(t, "XQ.RESTORE", "{s}imported", "s", dump); reply != "OK" {
			t.Fatal(reply)
		}
		s.run("XREADGROUP GROUP g c COUNT 300 STREAMS {s}imported >")
		s.stop()
		must.OK(t, s.disk.Remove(s.packFiles()[0]))
		if report := s.recover(s.start()).String(); !strings.Contains(report, `group "g" of stream "{s}imported"`) {
			t.Errorf("the report is:\n%s", report)
		}
		wantNumbers(t, "the group", s.readAll("{s}imported", "g"), 201, 600)
	})
}
