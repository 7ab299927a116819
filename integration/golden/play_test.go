package golden

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/resp/wire"
)

// ask runs a transcript of reads against the current state.
func ask(t *testing.T, transcript, addr string) {
	t.Helper()
	target, err := commandstest.DialTarget(addr)
	if err != nil {
		t.Fatal(err)
	}
	defer target.Close()
	commandstest.Play(t, transcript, keepData{target, transcript})
}

// askRaised is like ask for a node that has raised the data to the floor. It skips the replies that depend on the level.
func askRaised(t *testing.T, transcript, addr string) {
	t.Helper()
	release := filepath.Dir(transcript)
	level := tableOf(release).Level()
	if got := levelOf(t, addr); got != max(level, feature.Floor) {
		t.Errorf("the node serves at level %d", got)
	}
	skipped := []string{`DEBUG DIGEST`}
	if level < feature.JobRecords { // it gains fields
		skipped = append(skipped, `XQ\.INFO .*`)
	}
	if level >= feature.Queues && level < feature.UpgradedRules { // jobs that ORDERBY has passed over are no longer pending
		skipped = append(skipped, `XPENDING (topic|\{queue\}|\{rules\}).*`, `XINFO STREAM \{queue\} FULL`, `DEBUG DIGEST-VALUE .*\{queue\}.*`)
	}
	steps := regexp.MustCompile(`(?m)^> (` + strings.Join(skipped, "|") + `)\n.*\n(3\| .*\n)?`)
	copied := filepath.Join(t.TempDir(), filepath.Base(release)+" "+filepath.Base(transcript))
	must.OK(t, os.WriteFile(copied, steps.ReplaceAll(must.Get(os.ReadFile(transcript))(t), nil), 0o600))
	ask(t, copied, addr)
}

// keepData is a target that keeps its data between the sections of a transcript.
type keepData struct {
	*commandstest.TCP
	path string // in testdata; it contains the version that wrote the transcript
}

func (d keepData) Reset(p wire.Proto) (commandstest.Conn, error) { return d.Dial(p) }

// Dial implements commandstest.Target.
func (d keepData) Dial(p wire.Proto) (commandstest.Conn, error) {
	c, err := d.TCP.Dial(p)
	if beforeRules.MatchString(d.path) {
		c = withoutRules{c}
	}
	return c, err
}

// withoutRules removes the fields that 0.4.0 has appended to each group in XQ.INFO, as a program for an older release ignores them.
type withoutRules struct{ commandstest.Conn }

var (
	beforeRules  = regexp.MustCompile(`\b0\.[123]\.0\b`)
	ruleFields   = regexp.MustCompile(`(?s)\$7\r\nskipped\r\n.*?\$5\r\nepoch\r\n:\d+\r\n`)
	groupHeaders = strings.NewReplacer("*44\r\n", "*30\r\n", "%22\r\n", "%15\r\n")
)

// Do implements commandstest.Conn.
func (c withoutRules) Do(args [][]byte) ([]byte, error) {
	reply, err := c.Conn.Do(args)
	if string(args[0]) == "XQ.INFO" {
		reply = []byte(groupHeaders.Replace(ruleFields.ReplaceAllString(string(reply), "")))
	}
	return reply, err
}

// once is a target on which a transcript runs only once, on one database.
type once struct {
	keepData
	t  *testing.T
	db int
}

// Reset implements commandstest.Target.
func (o once) Reset(p wire.Proto) (commandstest.Conn, error) { return o.Dial(p) }

// Dial implements commandstest.Target.
func (o once) Dial(p wire.Proto) (commandstest.Conn, error) {
	c, err := o.keepData.Dial(p)
	if err == nil {
		_, err = c.Do([][]byte{[]byte("SELECT"), strconv.AppendInt(nil, int64(o.db), 10)})
	}
	return c, err
}

// Protocols implements commandstest.Partitioned.
func (o once) Protocols(int) []wire.Proto { return []wire.Proto{wire.RESP2} }

// Differs implements commandstest.Partitioned.
func (o once) Differs(string, string) string { return "" }

// Crossed implements commandstest.Partitioned.
func (o once) Crossed(file, _ string) { o.t.Errorf("%s: keys of several partitions", file) }

// resume continues the workload where the release's clients stopped, and compares the replies.
func resume(t *testing.T, release, addr string) {
	t.Helper()
	target, err := commandstest.DialTarget(addr)
	if err != nil {
		t.Fatal(err)
	}
	defer target.Close()
	for db := 1; db <= 2; db++ {
		commandstest.Play(t, filepath.Join(release, "next.txt"), once{keepData{target, release}, t, db})
	}
}
