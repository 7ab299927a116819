package node

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// Terminal is the master side of a pseudo-terminal.
type Terminal struct {
	*os.File
	t    *testing.T
	Seen []byte // all output so far
}

// OpenTerminal starts a program in a new terminal.
func OpenTerminal(t *testing.T, cmd *exec.Cmd) *Terminal {
	t.Helper()
	tty, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY|unix.O_NONBLOCK, 0)
	if err != nil {
		t.Skipf("no pseudo terminals: %v", err)
	}
	t.Cleanup(func() { tty.Close() })
	number, err := unix.IoctlGetInt(int(tty.Fd()), unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(int(tty.Fd()), unix.TIOCSPTLCK, 0)
	}
	if err == nil {
		err = unix.IoctlSetWinsize(int(tty.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 50, Col: 200})
	}
	if err != nil {
		t.Fatal(err)
	}
	program, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer program.Close()
	cmd.Stdin, cmd.Stdout, cmd.Stderr = program, program, program
	cmd.SysProcAttr = &unix.SysProcAttr{Setsid: true, Setctty: true}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	return &Terminal{File: tty, t: t}
}

// Types sends keystrokes.
func (tty *Terminal) Types(text string) {
	tty.t.Helper()
	if _, err := tty.WriteString(text); err != nil {
		tty.t.Fatal(err)
	}
}

// Shows waits until the terminal shows text, after the text matched by the previous call.
func (tty *Terminal) Shows(text string) {
	tty.t.Helper()
	deadline := time.Now().Add(waittest.Patience)
	b := make([]byte, 64<<10)
	for {
		if _, behind, found := bytes.Cut(tty.Seen, []byte(text)); found {
			tty.Seen = behind
			return
		}
		if err := tty.SetReadDeadline(deadline); err != nil {
			tty.t.Fatal(err)
		}
		n, err := tty.Read(b)
		tty.Seen = append(tty.Seen, b[:n]...)
		if err != nil {
			tty.t.Fatalf("no %q: %v, after\n%s", text, err, strings.ReplaceAll(string(tty.Seen), "\x1b", "^["))
		}
	}
}
