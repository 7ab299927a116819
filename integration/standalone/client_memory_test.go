//go:build gate

package standalone

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

func TestIdleNodeOfALargeMachineIsSmall(t *testing.T) {
	suite.Heavy(t, suite.Gate, "runs half a million commands")
	suite.Heavy(t, suite.NoRace, "the race detector dominates memory use")
	const clients, commands, promised = 256, 1000, 128 * node.MiB
	for _, eventLoops := range []string{"0", "32"} {
		t.Run("event-loops "+eventLoops, func(t *testing.T) {
			t.Parallel()
			cmd := node.Command(node.Program(t), t.TempDir(), "--maxmemory", "768mb", "--fsync", "no", "--event-loops", eventLoops)
			cmd.Env = append(os.Environ(), "GOMAXPROCS=64")
			started, err := node.Start(cmd, waittest.Patience)
			p := node.Own(t, started, err)
			value := strings.Repeat("v", 500)
			pipeline := strings.Repeat(node.Encode("SET", "k", value)+node.Encode("GET", "k"), commands/2)
			var sending sync.WaitGroup
			for range clients {
				c := node.DialRaw(t, p.Addr)
				sending.Go(func() {
					defer c.Close()
					_, err := io.WriteString(c, pipeline+"QUIT\r\n")
					if n, _ := io.Copy(io.Discard, c); err != nil || n < int64(len(value))*commands/2 {
						t.Errorf("got %d bytes, %v", n, err)
					}
				})
			}
			sending.Wait()
			c := p.Client()
			waittest.Until(t, "the node has released its buffers", func() bool {
				return number(t, allInfo(t, c), "used_memory") < promised/2 && node.Memory(t, p.Pid(), "VmRSS") < promised
			})
		})
	}
}

func TestStalledSubscribersStayWithinMaxMemory(t *testing.T) {
	suite.Heavy(t, suite.Gate, "fills buffers of many megabytes")
	suite.Heavy(t, suite.NoRace, "the race detector dominates memory use")
	const limit, published = 256 * node.MiB, 30 * node.MiB
	for _, row := range []struct {
		stalled, size int
		listens       string
	}{{40, node.MiB, "PSUBSCRIBE *"}, {200, 20 << 10, "SUBSCRIBE c"}, {40, 100 << 10, "MONITOR"}} {
		t.Run(fmt.Sprint(row), func(t *testing.T) {
			p := node.NewServer(t, t.TempDir(), "--maxmemory", fmt.Sprint(limit))
			for range row.stalled {
				c := node.DialRaw(t, p.Addr)
				c.Send(row.listens + "\r\n")
				c.SkipPast("\r\n")
			}
			reader, publisher := node.DialRaw(t, p.Addr), p.Client()
			reader.Send("SUBSCRIBE c\r\n")
			reader.SkipPast(":1\r\n")
			message := strings.Repeat("m", row.size)
			for range published / row.size {
				node.MustDo(t, publisher, "PUBLISH", "c", message)
				reader.ExpectOne(node.Encode("message", "c", message))
			}
			if peak := node.Memory(t, p.Pid(), "VmHWM"); peak > limit+limit/10 {
				t.Errorf("the process has had %d MiB", peak/node.MiB)
			}
			if number(t, allInfo(t, publisher), "evicted_clients") == 0 || !strings.Contains(p.Log(), "client-backlog-evicted") {
				t.Error("INFO and the log do not report the disconnections")
			}
		})
	}
}
