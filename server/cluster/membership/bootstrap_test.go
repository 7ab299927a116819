package membership_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/server/cluster/membership"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/storage/vfs"
)

func TestRequireDataPreventsAnEmptyCluster(t *testing.T) {
	addr := ports.Reserve(t)
	for _, join := range []string{"", addr} {
		c := config.Default()
		c.Dir, c.ClusterAddr, c.Join, c.RequireData = t.TempDir(), join, join, true
		start := func() error {
			b, err := membership.NewBootstrap(membership.BootstrapOptions{
				Config: c, FS: vfs.OS(), Logger: slog.New(slog.DiscardHandler),
			})
			must.OK(t, err)
			defer b.Close()
			_, err = b.Identity(t.Context(), time.Now())
			return err
		}
		if err := start(); err == nil || !strings.Contains(err.Error(), "require-data") {
			t.Errorf("join %q: %v", join, err)
		}
		must.OK(t, os.WriteFile(filepath.Join(c.Dir, "node.json"), nil, 0o600))
		must.OK(t, start())
	}
}
