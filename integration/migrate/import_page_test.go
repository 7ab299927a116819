package migrate

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// The example sessions on the manual's migration page run as written. Only the numbers in the output differ.
func TestMigrationSessionRuns(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; TestMoveARunningRedis runs the same goroutines")
	t.Parallel()
	old, p := redistest.Start(t, quickSync...), node.NewServer(t, t.TempDir())
	fillRedis(t, node.PlainClient(t, old))
	runMovingSession(t, "A standalone Redis", 4, "10.0.0.5:6379", old, "10.0.0.1:6379", p.Addr)
}

func TestSentinelMigrationSessionRuns(t *testing.T) {
	t.Parallel()
	s, p := startSentinel(t, redistest.Program(t)), node.NewServer(t, t.TempDir())
	fillRedis(t, node.PlainClient(t, s.master))
	runMovingSession(t, "Sentinel", 1, "10.0.0.7:26379", s.sentinel, "10.0.0.1:6379", p.Addr)
	sameData(t, node.PlainClient(t, s.master), node.PlainClient(t, p.Addr))
	refusesWrites(t, s.failOver())
}

func TestClusterMigrationSessionRuns(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a Redis Cluster takes seconds to form")
	t.Parallel()
	s, p := startRedisCluster(t, redistest.Program(t)), node.NewServer(t, t.TempDir())
	runMovingSession(t, "Redis Cluster", 2, "10.0.0.11:6379", s.masters[0], "10.0.0.12:6379", s.masters[1], "10.0.0.13:6379", s.masters[2], "10.0.0.1:6379", p.Addr)
	s.equals(t, node.PlainClient(t, p.Addr))
	refusesWrites(t, s.masters[0])
	node.Prints(t, "accepts writes.", "import", "--from", s.replica, "--undo-fence")
	for _, key := range []string{"a", "b", "c"} { // one on each master
		node.MustDo(t, s.client, "SET", key, 1)
	}
}

// runMovingSession runs the commands in a section of the page. addresses holds pairs of an address on the page and its substitute in
// the test.
func runMovingSession(t *testing.T, heading string, commands int, addresses ...string) {
	page, err := os.ReadFile("../../docs/moving/data.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(strings.NewReplacer(addresses...).Replace(string(page)), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	words := func(text string) string {
		return strings.Join(strings.Fields(regexp.MustCompile(`(?m)^.* MB.*$|\d+`).ReplaceAllString(text, "")), " ") // ignore progress lines
	}
	steps := regexp.MustCompile(`(?m)^    \$ millrace (.*)\n((?:    [^$].*\n|\n)*)`).FindAllStringSubmatch(section, -1)
	if len(steps) != commands {
		t.Fatalf("the section has %d commands", len(steps))
	}
	for _, step := range steps {
		cmd := exec.CommandContext(t.Context(), node.Program(t), strings.Fields(step[1])...)
		cmd.Dir, cmd.Stdin, cmd.Env = t.TempDir(), strings.NewReader("\n"), append(os.Environ(), "TZ=UTC")
		if out, err := cmd.CombinedOutput(); err != nil || words(string(out)) != words(step[2]) {
			t.Errorf("%s: %v: the page shows\n%s\nbut it prints\n%s", step[1], err, step[2], out)
		}
	}
}
