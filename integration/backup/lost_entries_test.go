package backup

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// The pack is newer than the only backup, so the archive has its entries only in the log.
func TestAdviceForLostEntriesGetsThemBackFromTheArchive(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	settings := []string{"--backup-to", t.TempDir(), "--backup-log", "yes", "--enable-debug-command", "local"}
	p := node.NewServer(t, dir, settings...)
	c, sh := p.Client(), node.NewShell(t, p.Addr)
	overview := func() string { return fmt.Sprint(node.MustDo(t, c, "MILLRACE", "OVERVIEW")) }
	waittest.Until(t, "a recovery point", func() bool { return strings.Contains(overview(), `"back_to"`) })
	standby := node.NewServer(t, t.TempDir(), append(settings, "--follow")...).Client()
	for _, command := range []string{"XADD s 1-1 f v", "XADD s 2-1 f v", "DEBUG PACK ALL", "SAVE", "SET k v", "SAVE"} {
		sh.Do(command)
	}
	files := must.Get(filepath.Glob(filepath.Join(dir, "packs", "*.packs")))(t)
	must.OK(t, os.Truncate(files[0], 0))

	const advice = "run millrace cluster demote and then millrace cluster promote"
	sh.Succeeds("! millrace drop-lost </dev/null 2>&1", "lost: 2 entries", "any standby has a copy", advice)
	waittest.Until(t, "health reports the loss", func() bool { return strings.Contains(overview(), "millrace drop-lost") })
	if before, _, _ := strings.Cut(overview(), "millrace drop-lost"); !strings.Contains(before, advice) {
		t.Errorf("health advises deletion first: %s", before)
	}

	sh.Succeeds("millrace cluster demote", "all writes are archived")
	notYet := regexp.MustCompile("repairing damaged cold entries|a role change is in progress")
	waittest.Until(t, "the promotion", func() bool {
		out, err := node.RunProgram(t, "cluster", "promote", "--addr", p.Addr)
		if err != nil && !notYet.MatchString(out+err.Error()) {
			t.Fatalf("promote: %s: %v", out, err)
		}
		return err == nil
	})
	node.MustDo(t, c, "XADD", "s", "3-1", "f", "v")
	waittest.Until(t, "the standby follows", func() bool { return node.MustDo(t, standby, "XLEN", "s") == int64(3) })
	for name, c := range map[string]goredis.Client{"primary": c, "standby": standby} {
		const want = "[[1-1 [f v]] [2-1 [f v]] [3-1 [f v]]]"
		if got := fmt.Sprint(node.MustDo(t, c, "XRANGE", "s", "-", "+")); got != want {
			t.Errorf("the %s has %s, want %s", name, got, want)
		}
	}
	sh.Succeeds("millrace drop-lost", "no lost entries")
}
