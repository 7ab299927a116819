//go:build gate

package backup

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/integration/node/browser"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// A cluster takes a single backup for all of its nodes, even when the leader is down.
func TestClusterBacksItselfUp(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further case of backup and recovery; see TestRecoverFromTheLastNode")
	t.Parallel()
	baseDir := t.TempDir()
	c := node.NewCluster(t, "--partitions", "3")
	node.MustDo(t, c.Nodes[0].Client(), "SET", "k", "v")
	backups := func() []string {
		all, _ := filepath.Glob(filepath.Join(baseDir, "*"))
		return all
	}
	for _, n := range c.Nodes {
		node.MustDo(t, n.Client(), "CONFIG", "SET", "backup-to", baseDir)
	}
	whole := func(n int) func() bool {
		return func() bool {
			all := backups()
			return len(all) == n && filepath.Ext(all[0]) == ".backup" && filepath.Ext(all[n-1]) == ".backup"
		}
	}
	waittest.Until(t, "a backup", whole(1))
	c.Nodes[0].Kill()
	node.MustDo(t, c.Nodes[1].Client(), "SET", "k", "w")
	node.MustDo(t, c.Nodes[1].Client(), "MILLRACE", "BACKUP", "NOW")
	waittest.Until(t, "a second backup", whole(2))
	dir := filepath.Join(t.TempDir(), "new")
	if out, err := node.RunProgram(t, "restore", backups()[1], "--dir", dir); err != nil {
		t.Fatal(err, out)
	}
	if v := node.MustDo(t, node.NewServer(t, dir).Client(), "GET", "k"); v != "w" {
		t.Errorf("the second backup has %v", v)
	}
}

func TestConsoleTakesABackup(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	c := p.Client()
	b := browser.Open(t, p.Console())
	b.Open("/nodes")
	b.WaitForText("millrace backup --addr " + p.Addr + " --to monday.backup")
	b.CheckLayout("nodes-without-backups")
	baseDir := t.TempDir()
	node.MustDo(t, c, "CONFIG", "SET", "backup-to", baseDir)
	b.WaitForText("Last backup")
	b.Press("Back up now")
	b.WaitForText("Started backup millrace-")
	waittest.Until(t, "two backups", func() bool {
		all, _ := os.ReadDir(baseDir)
		return len(all) == 2
	})
	b.CheckLayout("nodes")
	node.MustDo(t, c, "ACL", "SETUSER", "default", "-millrace|backup")
	waittest.Until(t, "no button for a user who may not", func() bool {
		return !browser.Ask[bool](b, `document.body.innerText.includes("Back up now")`)
	})
}
