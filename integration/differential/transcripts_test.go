package differential

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// transcripts is the directory of the transcripts. They run here as described in commandstest's doc.go: every row, with all its
// connections, over TCP. A row with a '! needs' line is skipped if the server lacks that command.
const transcripts = "../../commands/testdata"

// asRedis returns the settings that the transcripts require: DEBUG enabled, and Redis' default where Millrace's differs. No command
// counts as slow, however busy the machine is.
func asRedis(args ...string) []string {
	return append(args, "--enable-debug-command", "yes", "--stream-idmp-maxsize", "100", "--slowlog-log-slower-than", "60000000")
}

func TestTranscriptsOverTCP(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends its commands one at a time")
	t.Parallel()
	playOverTCP(t, "--listener", node.DefaultListener)
}

// This is not a subtest of TestTranscriptsOverTCP, because parallel subtests start after all other tests.
func TestTranscriptsOverRedcon(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further listener")
	t.Parallel()
	playOverTCP(t, "--listener", "redcon", "--fsync", "no")
}

func playOverTCP(t *testing.T, args ...string) {
	p := node.NewServer(t, t.TempDir(), asRedis(args...)...)
	playAgainst(t, p.Addr, transcripts, transcripts+"/node")
	p.MustStop()
}

// The transcripts contain Redis' replies, so a real Redis must pass them.
func TestTranscriptsAgainstRedis(t *testing.T) {
	suite.Heavy(t, suite.Trials, "checks the expectations of another test against Redis")
	t.Parallel()
	playAgainst(t, redistest.Start(t), transcripts)
}

func playAgainst(t *testing.T, addr string, dirs ...string) {
	target, err := commandstest.DialTarget(addr)
	if err != nil {
		t.Fatal(err)
	}
	defer target.Close()
	for _, dir := range dirs {
		paths, _ := filepath.Glob(dir + "/*.txt")
		if len(paths) == 0 {
			t.Fatalf("no transcripts in %s", dir)
		}
		for _, path := range paths {
			t.Run(filepath.Base(path), func(t *testing.T) {
				if dir == transcripts && !hasSeveralConnections(t, path) {
					suite.Heavy(t, suite.Gate, "package commands runs this transcript in process")
				}
				commandstest.Play(t, path, target)
			})
		}
	}
}

func hasSeveralConnections(t *testing.T, path string) bool {
	transcript, err := commandstest.Read(path)
	must.OK(t, err)
	return slices.ContainsFunc(transcript.Sections, func(s *commandstest.Section) bool {
		return slices.ContainsFunc(s.Steps, func(step *commandstest.Step) bool { return step.Conn != "" })
	})
}
