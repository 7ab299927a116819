package golden

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/release"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

var (
	programs    = flag.String("programs", "", "a directory with the binary of each release, such as millrace-0.3.0")
	keepScripts = flag.Bool("keep-scripts", false, "add the logs of scripts that testdata/scripts lacks")
)

// scriptLog is a log of scripts. The version that creates the directory determines its level.
type scriptLog struct {
	creator, writer string
	level           uint32
}

var scriptLogs = []scriptLog{
	{"0.2.0", "0.2.0", 2}, {"0.2.0", "0.3.0", 2}, {"0.3.0", "0.3.0", 3}, {"0.4.0", "0.4.0", 4}, {"0.5.0", "0.5.0", 5}, {"0.6.0", "0.6.0", 6},
	{"0.7.0", "0.7.0", 7}, {"0.8.0", "0.8.0", 8}, {"0.9.0", "0.9.0", 9},
}

func (l scriptLog) name() string { return fmt.Sprintf("%s-level-%d", l.writer, l.level) }

func (l scriptLog) golden() string { return filepath.Join("testdata", "scripts", l.name()+".tar.zst") }

const (
	repliesDB   = 15
	repliesFile = "replies.txt"
	// storeReply runs its arguments as a command, and appends the command and its reply to a list.
	storeReply = `local ok, reply = pcall(redis.pcall, unpack(ARGV))
local function show(v)
	if type(v) ~= 'table' then return tostring(v) end
	local parts = {v.err or v.ok or ''}
	for i, e in ipairs(v) do parts[i + 1] = show(e) end
	return '[' .. table.concat(parts, ' ') .. ']'
end
redis.call('select', 15)
return redis.call('rpush', 'replies', string.sub(table.concat(ARGV, ' '), 1, 200) .. ' => ' .. string.sub(show(reply), 1, 2000))`
)

// A script can store any reply, so when its log entry is replayed, each command must reply as it did in the release.
func TestScriptsOfReleasesReplay(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; one goroutine applies the log")
	t.Parallel()
	for _, l := range scriptLogs {
		t.Run(l.name(), func(t *testing.T) {
			dir := t.TempDir()
			l.replay(t, dir, unpack(t, l.golden(), dir))
		})
	}
}

// Like TestScriptsOfReleasesReplay with the current transcripts, which are first run by the releases' binaries.
func TestScriptsReplayAsTheProgramsRanThem(t *testing.T) {
	if *programs == "" {
		t.Skip("needs -programs")
	}
	for _, l := range scriptLogs {
		t.Run(l.name(), func(t *testing.T) {
			dir := t.TempDir()
			l.write(t, dir)
			if _, err := os.Stat(l.golden()); err != nil && *keepScripts {
				pack(t, dir, l.golden())
			}
			l.replay(t, dir, time.Now())
		})
	}
}

// write runs each command of the transcripts in a script, saves the stored replies next to the data directory, and kills the node.
func (l scriptLog) write(t *testing.T, dir string) {
	binary := func(version string) string {
		if version == release.Version { // the commit of a release cannot name itself
			return node.Program(t)
		}
		return filepath.Join(*programs, "millrace-"+version)
	}
	kill(serveProgram(t, binary(l.creator), dir, kinds[0], "--partitions", "1"))
	nodes := serveProgram(t, binary(l.writer), dir, kinds[0], "--partitions", "1")
	defer kill(nodes)
	c := redis.NewClient(&redis.Options{Addr: nodes[0].Addr, MaxRetries: -1, ReadTimeout: patience})
	defer c.Close()
	sha, err := c.ScriptLoad(t.Context(), storeReply).Result()
	if err != nil {
		t.Fatal(err)
	}
	for _, section := range transcriptSections(t) {
		pipe := c.Pipeline()
		pipe.FlushDB(t.Context())
		for _, args := range section {
			pipe.EvalSha(t.Context(), sha, nil, args...)
		}
		if _, err := pipe.Exec(t.Context()); err != nil {
			t.Fatalf("%q: %v", section, err)
		}
	}
	if level := levelOf(t, nodes[0].Addr); level != l.level {
		t.Fatalf("the log has level %d", level)
	}
	if snapshots, _ := filepath.Glob(filepath.Join(dir, "node", "snapshots", "*", "*")); len(snapshots) > 0 {
		t.Fatalf("%s would spare the replay", snapshots)
	}
	replies := strings.Join(storedReplies(t, nodes[0].Addr), "\n")
	if err := os.WriteFile(filepath.Join(dir, repliesFile), []byte(replies), 0o644); err != nil {
		t.Fatal(err)
	}
}

// transcriptSections returns the commands of all transcripts, except those that would delete the replies or need much memory.
func transcriptSections(t *testing.T) (sections [][][]any) {
	paths, err := filepath.Glob("../../commands/testdata/*.txt")
	if err != nil || len(paths) == 0 {
		t.Fatalf("transcripts: %v, %v", paths, err)
	}
	for _, path := range paths {
		transcript, err := commandstest.Read(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, section := range transcript.Sections {
			var calls [][]any
			for _, step := range section.Steps {
				if step.Kind != commandstest.Command || len(step.Args) == 0 || len(step.Args) > 1000 {
					continue
				}
				if name := strings.ToLower(string(step.Args[0])); name == "flushall" || name == "swapdb" {
					continue
				}
				args := make([]any, len(step.Args))
				for i, arg := range step.Args {
					args[i] = string(arg)
				}
				calls = append(calls, args)
			}
			sections = append(sections, calls)
		}
	}
	return sections
}

func storedReplies(t *testing.T, addr string) []string {
	c := redis.NewClient(&redis.Options{Addr: addr, DB: repliesDB, ReadTimeout: patience})
	defer c.Close()
	replies, err := c.LRange(t.Context(), "replies", 0, -1).Result()
	if err != nil {
		t.Fatal(err)
	}
	for i, reply := range replies {
		replies[i] = fmt.Sprintf("%q", reply)
	}
	return replies
}

// replay opens the directory, and compares the replies that the replayed scripts stored. A second start verifies that the first did
// not change how the log is read.
func (l scriptLog) replay(t *testing.T, dir string, written time.Time) {
	text, err := os.ReadFile(filepath.Join(dir, repliesFile))
	if err != nil {
		t.Fatal(err)
	}
	want := strings.Split(string(text), "\n")
	m := newMachine(kinds[0], dir, written)
	for range 2 {
		nodes := m.start(t)
		got := storedReplies(t, nodes[0].Addr)
		m.stop(t, nodes)
		if len(got) != len(want) || len(want) < 1000 {
			t.Fatalf("%d replies, want %d", len(got), len(want))
		}
		for i := range want {
			if got[i] != want[i] {
				t.Errorf("a script replays differently:\nnow   %s\n%s %s", got[i], l.writer, want[i])
			}
		}
	}
}
