package integration

import (
	"bufio"
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// transcripts is the directory of the transcripts. They run here as described in commandstest's doc.go: every row, with all its
// connections, over TCP. A row with a '! needs' line is skipped if the server lacks that command.
const transcripts = "../commands/testdata"

// listeners names the two listener implementations.
var listeners = []string{"epoll", "redcon"}

// asRedis returns the settings that the transcripts require: DEBUG enabled, and Redis' default where Millrace's differs. No command
// counts as slow, however busy the machine is.
func asRedis(args ...string) []string {
	return append(args, "--enable-debug-command", "yes", "--stream-idmp-maxsize", "100", "--slowlog-log-slower-than", "60000000")
}

func TestTranscriptsOverTCP(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends its commands one at a time")
	t.Parallel()
	for _, listener := range listeners {
		t.Run(listener, func(t *testing.T) {
			if listener != "epoll" {
				suite.Heavy(t, suite.Gate, "a further listener")
			}
			t.Parallel()
			p := serve(t, t.TempDir(), asRedis("--listener", listener)...)
			playAgainst(t, p.Addr, transcripts, transcripts+"/node")
			p.stop()
		})
	}
}

// The transcripts contain Redis' replies, so a real Redis must pass them.
func TestTranscriptsAgainstRedis(t *testing.T) {
	suite.Heavy(t, suite.Gate, "checks the expectations of another test against Redis")
	t.Parallel()
	playAgainst(t, startRedis(t), transcripts)
}

func playAgainst(t *testing.T, addr string, dirs ...string) {
	target, err := commandstest.DialTarget(addr)
	if err != nil {
		t.Fatal(err)
	}
	defer target.Close()
	for _, baseDir := range dirs {
		commandstest.PlayAll(t, baseDir, target)
	}
}

// tool returns the path of a program, or skips the test.
func tool(t *testing.T, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		t.Skipf("%s is not installed", name)
	}
	return path
}

// startRedis runs a real Redis without persistence, and returns its address.
func startRedis(t *testing.T, args ...string) string {
	t.Helper()
	return startRedisOf(t, tool(t, "redis-server"), append([]string{"--enable-debug-command", "yes"}, args...)...)
}

// startRedisOf is like startRedis with another binary: any version of Redis or Valkey.
func startRedisOf(t *testing.T, path string, args ...string) string {
	t.Helper()
	addr := reservedAddr(t)
	_, port, err := net.SplitHostPort(addr)
	if err != nil {
		t.Fatal(err)
	}
	common := []string{"--port", port, "--bind", "127.0.0.1", "--save", "", "--appendonly", "no", "--slowlog-log-slower-than", "60000000", "--dir", t.TempDir()}
	startRedisProgram(t, addr, path, append(common, args...)...)
	return addr
}

// startRedisProgram runs a Redis or a Sentinel until the test ends, and waits until it responds at addr. The returned channel is
// closed when the process has exited.
func startRedisProgram(t *testing.T, addr, path string, args ...string) (*os.Process, <-chan struct{}) {
	t.Helper()
	cmd := exec.Command(path, args...)
	cmd.Env = append(os.Environ(), "LC_ALL=C") // makes SORT ALPHA compare bytes, as Millrace does
	var log bytes.Buffer
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &log, &log, time.Second // a forked save process may outlive the server
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		err := cmd.Wait()
		if err != nil && t.Context().Err() == nil {
			_, report, _ := strings.Cut(log.String(), "BUG REPORT START")
			t.Logf("%s on %s has ended (%v): %.3000s", path, addr, err, report)
		}
	}()
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		<-ended
	})
	eventually(t, fmt.Sprint("redis-server has read its data and answers on ", addr), func() bool {
		select {
		case <-ended:
			t.Fatalf("redis-server has ended:\n%s", &log)
		default:
		}
		return answersPing(addr)
	})
	return cmd.Process, ended
}

// answersPing reports whether a Redis responds and has finished loading.
func answersPing(addr string) bool {
	c, err := net.Dial("tcp", addr)
	if err != nil {
		return false
	}
	defer c.Close()
	fmt.Fprint(c, "PING\r\n")
	reply, err := bufio.NewReader(c).ReadString('\n')
	return err == nil && !strings.HasPrefix(reply, "-LOADING")
}
