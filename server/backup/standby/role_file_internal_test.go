package standby

import (
	"errors"
	"flag"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/backup/chain"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/storage/vfs"
)

var update = flag.Bool("update", false, "write the golden file again")

const golden = "testdata/format-1"

func TestGoldenFile(t *testing.T) {
	want := file{
		Role: meta.Follows, Record: Record{Chain: "c1", Takeovers: 2, File: 4813, Within: 30000},
		Position: &Position{Chain: "c1", File: 4820, Takeovers: 2, Moment: chain.Moment{Time: time.Unix(1797800000, 0).UTC(), At: chain.Positions{0: 48213, 4: 7}}},
	}
	if *update {
		must.OK(t, want.save(vfs.OS(), golden))
	}
	got, err := load(vfs.OS(), golden)
	got.Format, got.Checksum = 0, ""
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %v", got, err)
	}
}

// A node that took a damaged file for none would take changes.
func TestOtherFilesAreRefused(t *testing.T) {
	good, err := os.ReadFile(filepath.Join(golden, fileName))
	must.OK(t, err)
	for text, says := range map[string]string{
		"": "damaged", string(good[:len(good)/2]): "damaged", strings.Replace(string(good), "follows", "leads", 1): "damaged", `{"format":2}`: "newer version",
	} {
		dir := t.TempDir()
		unwritten := os.WriteFile(filepath.Join(dir, fileName), []byte(text), 0o600)
		if _, err := load(vfs.OS(), dir); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v", text, errors.Join(err, unwritten))
		}
	}
}
