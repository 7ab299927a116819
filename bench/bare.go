//go:build linux

package main

import (
	"bytes"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// limitCases measure the highest throughput that any server could reach on this machine with this client. They use the bare server,
// which replies +OK to each command without parsing it. With fsync always, it first writes and syncs the received bytes.
func limitCases() (all []*testCase) {
	const clients = 50
	add := func(name string, mode fsync, depth int, command ...string) {
		all = append(all, &testCase{
			name:  fmt.Sprintf("limit/%s/%d", name, depth),
			title: fmt.Sprintf("%s beside a server that does nothing, %d connections, depth %d, fsync %s", command[0], clients, depth, mode),
			mode:  mode, peers: []kind{redis, bare},
			metrics: []metric{{unit: "commands/s"}},
			measure: func(j *job) ([]float64, error) {
				rate, err := j.redisBenchmark(j.appended(depth), clients, depth, command...)
				return []float64{rate}, errors.Join(err, j.deleteKey(longStream))
			},
		})
	}
	for _, depth := range []int{1, 16} {
		add("get", never, depth, "GET", "x")
		add("xadd/always", always, depth, "XADD", longStream, "*", "f", randomEvent)
	}
	add("xadd/no", never, 1, "XADD", longStream, "*", "f", randomEvent)
	return all
}

// bareLog is the size of the log file that the no-op ("bare") server overwrites cyclically. Overwriting gives the fastest syncs.
const bareLog = 16 << 20

// serveBare runs a no-op server that replies +OK to every command. arguments is its address, optionally followed by a comma and a log
// file to sync.
func serveBare(arguments string) error {
	addr, path, syncs := strings.Cut(arguments, ",")
	b := bareServer{log: -1}
	if syncs {
		if err := b.openLog(path); err != nil {
			return err
		}
	}
	if err := b.listen(addr); err != nil {
		return err
	}
	for {
		if err := b.round(); err != nil && !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

type bareServer struct {
	poll, listener, log int
	written             int64
	events              [256]unix.EpollEvent
	owed                [256]int // number of replies to send, per event
	in, replies         []byte
	star                map[int32]bool // whether the last byte read from a connection was '*'
}

func (b *bareServer) openLog(path string) (err error) {
	if err := os.WriteFile(path, make([]byte, 2*bareLog), 0o600); err != nil {
		return err
	}
	if b.log, err = unix.Open(path, unix.O_WRONLY, 0); err != nil {
		return err
	}
	return unix.Fsync(b.log)
}

func (b *bareServer) listen(addr string) error {
	at, err := netip.ParseAddrPort(addr)
	if err != nil {
		return err
	}
	b.in, b.replies, b.star = make([]byte, 0, bareLog), bytes.Repeat([]byte("+OK\r\n"), 1<<16), map[int32]bool{}
	if b.poll, err = unix.EpollCreate1(0); err != nil {
		return err
	}
	if b.listener, err = unix.Socket(unix.AF_INET, unix.SOCK_STREAM, 0); err != nil {
		return err
	}
	return errors.Join(unix.SetsockoptInt(b.listener, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1),
		unix.Bind(b.listener, &unix.SockaddrInet4{Port: int(at.Port()), Addr: at.Addr().As4()}), unix.Listen(b.listener, 1024), b.watch(b.listener))
}

func (b *bareServer) watch(fd int) error {
	return errors.Join(unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1),
		unix.EpollCtl(b.poll, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(fd)}))
}

// round reads from all ready connections, syncs the received bytes, and replies.
func (b *bareServer) round() error {
	n, err := unix.EpollWait(b.poll, b.events[:], -1)
	if err != nil {
		return err
	}
	b.in = b.in[:0]
	for i, e := range b.events[:n] {
		if b.owed[i], err = b.read(e.Fd); err != nil {
			return err
		}
	}
	if b.log >= 0 && len(b.in) > 0 {
		_, err := unix.Pwrite(b.log, b.in, b.written%bareLog)
		if err := errors.Join(err, unix.Fdatasync(b.log)); err != nil {
			return err
		}
		b.written += int64(len(b.in))
	}
	for i, e := range b.events[:n] {
		if b.owed[i] > 0 {
			_, _ = unix.Write(int(e.Fd), b.replies[:5*b.owed[i]]) // the next read detects a disconnected client
		}
	}
	return nil
}

// read reads from a connection and returns the number of commands that start in the new bytes. A command starts with '*' and a digit.
func (b *bareServer) read(fd int32) (commands int, err error) {
	if int(fd) == b.listener {
		client, _, err := unix.Accept(b.listener)
		if err != nil {
			return 0, err
		}
		return 0, b.watch(client)
	}
	rest := b.in[len(b.in):][:64<<10]
	n, _ := unix.Read(int(fd), rest)
	if n <= 0 {
		delete(b.star, fd)
		return 0, unix.Close(int(fd))
	}
	rest, b.in = rest[:n], b.in[:len(b.in)+n]
	star := b.star[fd]
	for len(rest) > 0 {
		if star && rest[0] != '\r' {
			commands++
		}
		_, rest, star = bytes.Cut(rest, []byte("*"))
	}
	b.star[fd] = star
	return commands, nil
}
