package integration

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
)

func TestImportRunsOnlyDataCommands(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; TestMoveARunningRedis runs the same goroutines")
	t.Parallel()
	p := serve(t, t.TempDir())
	c := p.client()
	for _, line := range []string{"ACL SETUSER extra on nopass ~* +@all", "BLPOP q 0", "CONFIG SET timeout 7", "SHUTDOWN", "XREAD BLOCK 0 STREAMS s $"} {
		words := strings.Fields(line)
		file := writeAOF(t, "SELECT 0", line)
		prints(t, words[0]+" commands, which an import never runs", "import", "--from", file, "--dry-run")
		prints(t, "nothing was imported", "import", "--from", file, "--addr", p.Addr)
		if out, err := run(t, "import", "--from", file, "--addr", p.Addr, "--leave-out"); err != nil {
			t.Errorf("%s is not left out: %v: %s", line, err, out)
		}
	}
	if users := fmt.Sprint(mustDo(t, c, "ACL", "USERS")); users != "[default]" {
		t.Errorf("the users are %s", users)
	}
}

// The cluster uses redirect routing, and rejects any command as large as the keys.
func TestImportOfLargeKeysIntoACluster(t *testing.T) {
	suite.Heavy(t, suite.Trials, "it takes ten seconds; TestImportOfCompressedValues also writes values in pieces")
	t.Parallel()
	source := serve(t, t.TempDir(), "--enable-debug-command", "local")
	c, filler := source.client(), strings.Repeat("x", 100_000)
	mustDo(t, c, "XGROUP", "CREATE", "jobs", "crew", "0", "MKSTREAM")
	mustDo(t, c, "XQ.SET", "jobs", "GROUP", "crew", "ACKWAIT", "3600000")
	mustDo(t, c, "XQ.SCHEDULE", "jobs", "later", "IN", "3600000", "*", "task", "bill")
	for i := range 30 {
		mustDo(t, c, "XADD", "jobs", fmt.Sprint(i+1), "f", filler)
		mustDo(t, c, "RPUSH", "list", filler)
		mustDo(t, c, "APPEND", "text", filler)
		mustDo(t, c, "SET", fmt.Sprint("small", i), i)
	}
	mustDo(t, c, "XREADGROUP", "GROUP", "crew", "ann", "COUNT", "2", "STREAMS", "jobs", ">")
	mustDo(t, c, "XDEL", "jobs", "30")
	mustDo(t, c, "DEBUG", "PACK")
	file := filepath.Join(t.TempDir(), "backup")
	if out, err := run(t, "backup", "--addr", source.Addr, "--to", file); err != nil {
		t.Fatal(err, out)
	}

	target := serveCluster(t, "--routing", "redirect", "--partitions", "3", "--cluster-max-entry", "1mb").nodes[1]
	prints(t, "33 of 33 keys", "import", "--from", file, "--match", "*", "--addr", target.Addr)
	got := target.client()
	mustDo(t, got, "MILLRACE", "PROXY")
	age := regexp.MustCompile(`(oldest|lag)-ms:\d+`)
	for _, line := range []string{"XRANGE jobs - +", "XPENDING jobs crew", "XQ.INFO jobs crew", "XQ.SCHEDULED jobs - +", "PTTL jobs", "LRANGE list 0 -1", "GET text", "DBSIZE"} {
		args := anyOf(strings.Fields(line))
		has, want := age.ReplaceAllString(fmt.Sprint(mustDo(t, got, args...)), ""), age.ReplaceAllString(fmt.Sprint(mustDo(t, c, args...)), "")
		if has != want {
			t.Errorf("%s: got %.300s, want %.300s", line, has, want)
		}
	}
}
