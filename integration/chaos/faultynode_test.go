package chaos

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/pflag"
	"go.uber.org/goleak"

	"github.com/millrace-io/millrace/server/assembly"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/web"
	"github.com/millrace-io/millrace/server/web/webtest"
	"github.com/millrace-io/millrace/storage/log"
	"github.com/millrace-io/millrace/storage/vfs"
)

// A faulty node is a process of the test binary that runs the same server as millrace serve, with disk and clock fault injection. The
// test injects faults by writing commands to the process's standard input, one per line. A graceful stop must not leak goroutines.

// faultyEnv is the environment variable that makes the test binary run as a faulty node. The binary's arguments are then the flags of
// serve.
const faultyEnv = "CHAOS_HURT_NODE"

const (
	injectFull        = "full"   // the disk has no free block
	injectSyncFailure = "broken" // every data sync fails
	injectHeal        = "whole"  // the disk works again
	injectPowerLoss   = "power"  // the machine loses power
	injectDelay       = "delay " // followed by the time that each sync takes
	injectClock       = "clock " // followed by the new offset of the wall clock
)

// faultyCommand returns the command that runs a faulty node.
func faultyCommand(dir string, args ...string) *exec.Cmd {
	cmd := exec.Command(os.Args[0], append([]string{"--dir", dir, "--log-format", "json"}, args...)...)
	cmd.Env = append(os.Environ(), faultyEnv+"=1")
	return cmd
}

// faultyNode is the main function of a faulty node.
func faultyNode() (code int) {
	flags := pflag.NewFlagSet("hurt node", pflag.ContinueOnError)
	for _, g := range config.Flags() {
		flags.AddFlagSet(g.Flags)
	}
	err := flags.Parse(os.Args[1:])
	if err == nil {
		err = runFaulty(flags)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

func runFaulty(flags *pflag.FlagSet) error {
	c, err := config.Load(flags)
	if err != nil {
		return err
	}
	logger := slog.New(slog.NewJSONHandler(os.Stderr, nil))
	var state machine
	go state.readCommands()
	before := goleak.IgnoreCurrent()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	n, err := assembly.Open(ctx, state.outside(), c, logger)
	if err != nil {
		return err
	}
	err = n.Run(ctx, func(addr string) { logger.Info("ready", "addr", addr) })
	closed := n.Close()
	if err != nil && errors.Is(closed, log.ErrFailed) {
		return err // the server has already logged the error
	}
	if err := errors.Join(err, closed); err != nil {
		return err
	}
	stop()
	return goleak.Find(before)
}

// machine holds the current disk and clock faults.
type machine struct {
	full, broken atomic.Bool
	ahead, delay atomic.Int64 // nanoseconds
	power        power
}

// outside returns the environment of a node on this machine. The node has no console.
func (m *machine) outside() assembly.Outside {
	newServer := func(n assembly.WebNode, logger *slog.Logger) assembly.WebServer {
		return web.New(n, webtest.NoConsole, logger)
	}
	return assembly.Outside{
		FS:   vfs.WithFaults(vfs.OS(), m.hook),
		Wall: m.wall,
		Web:  &assembly.Web{New: newServer, ServeWaiting: web.ServeWaiting},
	}
}

// readCommands executes fault commands until the test ends.
func (m *machine) readCommands() {
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		if storeDuration(&m.ahead, lines.Text(), injectClock) || storeDuration(&m.delay, lines.Text(), injectDelay) {
			continue
		}
		m.delay.Store(0)
		m.full.Store(lines.Text() == injectFull)
		m.broken.Store(lines.Text() == injectSyncFailure)
		if lines.Text() == injectPowerLoss {
			m.power.lose(rand.New(rand.NewPCG(rand.Uint64(), 0)))
			os.Exit(1)
		}
	}
}

// storeDuration stores the duration that follows prefix. It reports whether command has the prefix.
func storeDuration(to *atomic.Int64, command, prefix string) bool {
	text, found := strings.CutPrefix(command, prefix)
	if !found {
		return false
	}
	d, err := time.ParseDuration(text)
	if err != nil {
		panic(err)
	}
	to.Store(int64(d))
	return true
}

// awaitDisk blocks for the disk's delay, or until the disk is healed.
func (m *machine) awaitDisk() {
	for began := time.Now(); time.Since(began) < time.Duration(m.delay.Load()); {
		time.Sleep(20 * time.Millisecond)
	}
}

// wall returns the machine's wall clock. It strips the monotonic reading, which Add would also shift.
func (m *machine) wall() time.Time { return time.Now().Round(0).Add(time.Duration(m.ahead.Load())) }

// hook injects failures into disk operations. On a full disk, writes to existing blocks of a file still succeed, because the log
// preallocates its segments.
func (m *machine) hook(op vfs.Op) error {
	switch {
	case m.broken.Load() && (op.Kind == vfs.OpDataSync || op.Kind == vfs.OpSync):
		return syscall.EIO
	case m.full.Load() && (op.Kind == vfs.OpAllocate || op.Kind == vfs.OpCreate):
		return syscall.ENOSPC
	case op.Kind == vfs.OpDataSync || op.Kind == vfs.OpSync || op.Kind == vfs.OpSyncDir:
		m.awaitDisk()
	}
	m.power.record(op)
	return nil
}
