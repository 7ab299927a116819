package migrate

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

func TestImportRunsOnlyDataCommands(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; TestMoveARunningRedis runs the same goroutines")
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	c := p.Client()
	for _, line := range []string{"ACL SETUSER extra on nopass ~* +@all", "BLPOP q 0", "CONFIG SET timeout 7", "SHUTDOWN", "XREAD BLOCK 0 STREAMS s $"} {
		words := strings.Fields(line)
		file := writeAOF(t, "SELECT 0", line)
		node.Prints(t, words[0]+" commands, which an import never runs", "import", "--from", file, "--dry-run")
		node.Prints(t, "nothing was imported", "import", "--from", file, "--addr", p.Addr)
		if out, err := node.RunProgram(t, "import", "--from", file, "--addr", p.Addr, "--leave-out"); err != nil {
			t.Errorf("%s is not left out: %v: %s", line, err, out)
		}
	}
	if users := fmt.Sprint(node.MustDo(t, c, "ACL", "USERS")); users != "[default]" {
		t.Errorf("the users are %s", users)
	}
}

// The cluster uses redirect routing, and rejects any command as large as the keys.
func TestImportOfLargeKeysIntoACluster(t *testing.T) {
	suite.Heavy(t, suite.Trials, "it takes ten seconds; TestImportOfCompressedValues also writes values in pieces")
	t.Parallel()
	source := node.NewServer(t, t.TempDir(), "--enable-debug-command", "local")
	c, filler := source.Client(), strings.Repeat("x", 100_000)
	node.MustDo(t, c, "XGROUP", "CREATE", "jobs", "crew", "0", "MKSTREAM")
	node.MustDo(t, c, "XQ.SET", "jobs", "GROUP", "crew", "ACKWAIT", "3600000")
	node.MustDo(t, c, "XQ.SCHEDULE", "jobs", "later", "IN", "3600000", "*", "task", "bill")
	for i := range 30 {
		node.MustDo(t, c, "XADD", "jobs", fmt.Sprint(i+1), "f", filler)
		node.MustDo(t, c, "RPUSH", "list", filler)
		node.MustDo(t, c, "APPEND", "text", filler)
		node.MustDo(t, c, "SET", fmt.Sprint("small", i), i)
	}
	node.MustDo(t, c, "XREADGROUP", "GROUP", "crew", "ann", "COUNT", "2", "STREAMS", "jobs", ">")
	node.MustDo(t, c, "XDEL", "jobs", "30")
	node.MustDo(t, c, "DEBUG", "PACK")
	file := filepath.Join(t.TempDir(), "backup")
	if out, err := node.RunProgram(t, "backup", "--addr", source.Addr, "--to", file); err != nil {
		t.Fatal(err, out)
	}

	target := node.NewCluster(t, "--routing", "redirect", "--partitions", "3", "--cluster-max-entry", "1mb").Nodes[1]
	node.Prints(t, "33 of 33 keys", "import", "--from", file, "--match", "*", "--addr", target.Addr)
	got := target.Client()
	node.MustDo(t, got, "MILLRACE", "PROXY")
	age := regexp.MustCompile(`(oldest|lag)-ms:\d+`)
	for _, line := range []string{"XRANGE jobs - +", "XPENDING jobs crew", "XQ.INFO jobs crew", "XQ.SCHEDULED jobs - +", "PTTL jobs", "LRANGE list 0 -1", "GET text", "DBSIZE"} {
		args := redisconn.Args(strings.Fields(line))
		has, want := age.ReplaceAllString(fmt.Sprint(node.MustDo(t, got, args...)), ""), age.ReplaceAllString(fmt.Sprint(node.MustDo(t, c, args...)), "")
		if has != want {
			t.Errorf("%s: got %.300s, want %.300s", line, has, want)
		}
	}
}
