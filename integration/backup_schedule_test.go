//go:build gate

package integration

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// A cluster takes a single backup for all of its nodes, even when the leader is down.
func TestClusterBacksItselfUp(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further case of backup and recovery; see TestRecoverFromTheLastNode")
	t.Parallel()
	baseDir := t.TempDir()
	c := serveCluster(t, "--partitions", "3")
	mustDo(t, c.nodes[0].client(), "SET", "k", "v")
	backups := func() []string {
		all, _ := filepath.Glob(filepath.Join(baseDir, "*"))
		return all
	}
	for _, n := range c.nodes {
		mustDo(t, n.client(), "CONFIG", "SET", "backup-to", baseDir)
	}
	whole := func(n int) func() bool {
		return func() bool {
			all := backups()
			return len(all) == n && filepath.Ext(all[0]) == ".backup" && filepath.Ext(all[n-1]) == ".backup"
		}
	}
	waittest.Until(t, "a backup", whole(1))
	c.nodes[0].kill()
	mustDo(t, c.nodes[1].client(), "SET", "k", "w")
	mustDo(t, c.nodes[1].client(), "MILLRACE", "BACKUP", "NOW")
	waittest.Until(t, "a second backup", whole(2))
	dir := filepath.Join(t.TempDir(), "new")
	if out, err := run(t, "restore", backups()[1], "--dir", dir); err != nil {
		t.Fatal(err, out)
	}
	if v := mustDo(t, serve(t, dir).client(), "GET", "k"); v != "w" {
		t.Errorf("the second backup has %v", v)
	}
}

func TestConsoleTakesABackup(t *testing.T) {
	trial(t)
	t.Parallel()
	p := serve(t, t.TempDir())
	c := p.client()
	b := browse(t, p.console())
	b.open("/nodes")
	b.waitForText("millrace backup --addr " + p.Addr + " --to monday.backup")
	b.checkLayout("nodes-without-backups")
	baseDir := t.TempDir()
	mustDo(t, c, "CONFIG", "SET", "backup-to", baseDir)
	b.waitForText("Last backup")
	b.press("Back up now")
	b.waitForText("Started backup millrace-")
	waittest.Until(t, "two backups", func() bool {
		all, _ := os.ReadDir(baseDir)
		return len(all) == 2
	})
	b.checkLayout("nodes")
	mustDo(t, c, "ACL", "SETUSER", "default", "-millrace|backup")
	waittest.Until(t, "no button for a user who may not", func() bool {
		return !ask[bool](b, `document.body.innerText.includes("Back up now")`)
	})
}
