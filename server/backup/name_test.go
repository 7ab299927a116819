package backup_test

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/backup"
)

// Each clock step in the file has set the time back by a year.
func TestGoldenNamesSortByAge(t *testing.T) {
	golden, err := os.ReadFile("testdata/names.golden")
	must.OK(t, err)
	files := strings.Fields(string(golden))
	if len(files) < 2 || !slices.IsSorted(files) {
		t.Errorf("not in order: %q", files)
	}
	for i, file := range files {
		want := backup.Name{Of: "c1", Steps: uint32(i), At: time.Date(2028-i, 12, 21, 6, 0, 0, 0, time.UTC)}
		if got, ok := backup.ParseName(file); !ok || got != want || want.String() != file {
			t.Errorf("%s is parsed as %+v", file, got)
		}
	}
}
