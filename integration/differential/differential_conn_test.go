package differential

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/resp/wire"
)

// diffConn is a connection of the differential test. It tracks enough connection state to know how many frames answer each command.
type diffConn struct {
	*node.FrameConn

	multi     bool
	queue     [][][]byte // commands queued in a transaction
	watched   [][]byte   // all keys that were ever watched
	off, skip bool       // replies are turned off by CLIENT REPLY
	subs      map[string]map[string]bool
	listened  bool     // had a subscription since the messages were last collected
	waits     [][]byte // the blocked command that has no reply yet
	ended     bool
}

func newDiffConn(addr string, proto wire.Proto) (*diffConn, error) {
	conn, err := node.DialFrames(addr, proto)
	return &diffConn{FrameConn: conn, subs: map[string]map[string]bool{}}, err
}

// receive returns the frames that answer a command, or none while the command is blocked.
func (d *diffConn) receive(args [][]byte, blocked func() (bool, error)) ([]*resptest.Frame, error) {
	if d.silenced(args) {
		return nil, nil
	}
	if mayBlock(args) && !d.multi {
		switch waits, err := d.pending(blocked); {
		case err != nil:
			return nil, err
		case waits:
			d.waits = args
			return nil, nil
		}
	}
	if strings.EqualFold(string(args[0]), "exec") && d.multi {
		return d.receiveExec()
	}
	return d.answer(args)
}

// answer reads the frames that answer a command.
func (d *diffConn) answer(args [][]byte) ([]*resptest.Frame, error) {
	f, err := d.Next()
	if err != nil {
		return nil, err
	}
	frames := []*resptest.Frame{f}
	for n := d.track(args, f); n > 1; n-- {
		if f, err = d.Next(); err != nil {
			return frames, err
		}
		d.trackSubscription(f)
		frames = append(frames, f)
	}
	return frames, nil
}

// pending waits until a reply has arrived, or the server reports that the command is blocked.
func (d *diffConn) pending(blocked func() (bool, error)) (bool, error) {
	for end := time.Now().Add(waittest.Patience); ; {
		if d.readable() {
			b, err := d.R.Peek(1)
			if err != nil || b[0] != '>' {
				return false, err
			}
			f, err := resptest.Read(d.R) // a message that was sent while the command was blocked
			if err != nil {
				return false, err
			}
			d.Messages = append(d.Messages, f)
		}
		switch waits, err := blocked(); {
		case err != nil:
			return false, err
		case waits:
			return true, nil
		case time.Now().After(end):
			return false, errors.New("neither a reply nor a wait")
		}
	}
}

// readable reports whether input is available.
func (d *diffConn) readable() bool {
	_ = d.SetReadDeadline(time.Now().Add(time.Millisecond))
	_, err := d.R.Peek(1)
	return err == nil || !errors.Is(err, os.ErrDeadlineExceeded)
}

// arrived returns an already received frame that is not a message, or nil if there is none.
func (d *diffConn) arrived() (*resptest.Frame, error) {
	for d.readable() {
		if err := d.SetReadDeadline(time.Now().Add(waittest.Patience)); err != nil {
			return nil, err
		}
		f, err := resptest.Read(d.R)
		if err != nil || !node.IsMessage(f) {
			return f, err
		}
		d.Messages = append(d.Messages, f)
	}
	return nil, nil
}

// receiveExec reads the reply to EXEC: a null, an error, or the replies of its commands. One command may confirm several
// subscriptions. Redis 7.0 sends the extra confirmations right after the first one, and Millrace after all replies, so confirmations
// are compared separately.
func (d *diffConn) receiveExec() ([]*resptest.Frame, error) {
	queue := d.queue
	d.multi, d.queue = false, nil
	head, n, err := d.nextHead()
	if err != nil || n == 0 {
		return []*resptest.Frame{head}, err
	}
	all := []*resptest.Frame{{Kind: ':', Text: strconv.Itoa(n)}}
	var confirmed []*resptest.Frame
	confirmations, others := d.subscribe(queue)
	for confirmations > 0 || len(others) > 0 {
		f, err := d.Next()
		if err != nil {
			return all, fmt.Errorf("in EXEC, %d confirmations and %d other replies from the end: %w", confirmations, len(others), err)
		}
		if isConfirmation(f) {
			confirmed = append(confirmed, normalised([][]byte{[]byte(f.Word(0))}, f))
			confirmations--
			continue
		}
		if len(others) == 0 {
			return append(all, f), fmt.Errorf("in EXEC: %v does not answer any command of %q", f, queue)
		}
		args := others[0]
		others = others[1:]
		d.track(args, f)
		f = normalised(args, f)
		if len(args) > 1 && strings.EqualFold(string(args[1]), "unblock") && f.Text == "1" {
			f.Text = unblockedInExec
		}
		all = append(all, f)
	}
	slices.SortFunc(confirmed, func(a, b *resptest.Frame) int { return strings.Compare(a.String(), b.String()) })
	return append(all, confirmed...), nil
}

// subscribe records the subscriptions in a transaction. It returns the number of confirmations, and the commands that have other
// replies.
func (d *diffConn) subscribe(queue [][][]byte) (confirmations int, others [][][]byte) {
	for _, args := range queue {
		name := strings.ToLower(string(args[0]))
		kind, ends := strings.CutSuffix(name, "unsubscribe")
		if !ends && !strings.HasSuffix(name, "subscribe") || name == "ssubscribe" { // SSUBSCRIBE is rejected in a transaction
			others = append(others, args)
			continue
		}
		if !ends {
			kind = strings.TrimSuffix(name, "subscribe")
		}
		if ends && len(args) == 1 {
			confirmations += max(1, len(d.subs[kind]))
			delete(d.subs, kind)
			continue
		}
		for _, channel := range args[1:] {
			confirmations++
			d.trackSubscription(&resptest.Frame{List: []*resptest.Frame{{Text: name}, {Text: string(channel)}}})
		}
	}
	return confirmations, others
}

// nextHead returns the next frame that is not a message, without its elements.
func (d *diffConn) nextHead() (*resptest.Frame, int, error) {
	for {
		if err := d.SetReadDeadline(time.Now().Add(waittest.Patience)); err != nil {
			return nil, 0, err
		}
		b, err := d.R.Peek(1)
		if err != nil {
			return nil, 0, err
		}
		if b[0] != '>' { // in RESP2 no message can arrive here
			return resptest.ReadHead(d.R)
		}
		f, err := resptest.Read(d.R)
		if err != nil {
			return nil, 0, err
		}
		d.Messages = append(d.Messages, f)
	}
}

// track records a command's effect on the connection state, and returns the number of frames that answer it.
func (d *diffConn) track(args [][]byte, f *resptest.Frame) int {
	name := strings.ToLower(string(args[0]))
	switch {
	case f.Kind == '-':
		if name == "exec" {
			d.multi, d.queue = false, nil
		}
		return 1
	case d.multi && f.Kind == '+' && f.Text == "QUEUED":
		d.queue = append(d.queue, args)
		return 1
	}
	switch name {
	case "multi":
		d.multi = true
	case "watch":
		d.watched = append(d.watched, args[1:]...)
	case "discard":
		d.multi, d.queue = false, nil
	case "reset":
		d.multi, d.queue, d.subs = false, nil, map[string]map[string]bool{}
	case "subscribe", "psubscribe", "ssubscribe":
		d.trackSubscription(f)
		return len(args) - 1
	case "unsubscribe", "punsubscribe", "sunsubscribe":
		n := max(1, len(d.subs[strings.TrimSuffix(name, "unsubscribe")]))
		d.trackSubscription(f)
		if len(args) > 1 {
			n = len(args) - 1
		}
		return n
	}
	return 1
}

func (d *diffConn) trackSubscription(f *resptest.Frame) {
	kind, found := strings.CutSuffix(f.Word(0), "unsubscribe")
	if found {
		delete(d.subs[kind], f.Word(1))
		return
	}
	kind = strings.TrimSuffix(kind, "subscribe")
	if d.subs[kind] == nil {
		d.subs[kind] = map[string]bool{}
	}
	d.subs[kind][f.Word(1)] = true
	d.listened = true
}

func (d *diffConn) subscribed() bool {
	return len(d.subs[""])+len(d.subs["p"])+len(d.subs["s"]) > 0
}

// silenced reports whether this command gets no reply because of CLIENT REPLY.
func (d *diffConn) silenced(args [][]byte) bool {
	silent := d.off || d.skip
	if d.multi {
		return silent
	}
	d.skip = false
	if len(args) == 3 && strings.EqualFold(string(args[0]), "client") && strings.EqualFold(string(args[1]), "reply") {
		switch strings.ToLower(string(args[2])) {
		case "on":
			d.off = false
			return false
		case "off":
			d.off = true
			return true
		case "skip":
			d.skip = !d.off
			return true
		}
	}
	if bytes.EqualFold(args[0], []byte("reset")) && len(args) == 1 {
		d.off = false
		return false
	}
	return silent
}

func mayBlock(args [][]byte) bool {
	name := strings.ToLower(string(args[0]))
	switch {
	case strings.HasPrefix(name, "bl"), strings.HasPrefix(name, "br"), strings.HasPrefix(name, "bz"):
		return true // the commands in the grammar either block indefinitely or fail
	case name != "xread" && name != "xreadgroup":
		return false
	}
	for i, a := range args {
		if bytes.EqualFold(a, []byte("block")) && i+1 < len(args) && string(args[i+1]) == "0" {
			return true
		}
	}
	return false
}

// receiveAll reads all frames until the connection is closed.
func (d *diffConn) receiveAll() (frames []*resptest.Frame, err error) {
	for {
		f, err := d.Next()
		switch {
		case err == io.EOF || errors.Is(err, syscall.ECONNRESET):
			d.ended = true
			return frames, nil
		case err != nil:
			return frames, err
		}
		frames = append(frames, f)
	}
}

// isConfirmation reports whether the frame confirms a subscribe or unsubscribe.
func isConfirmation(f *resptest.Frame) bool {
	return (f.Kind == '>' || f.Kind == '*') && len(f.List) == 3 && strings.HasSuffix(f.Word(0), "subscribe")
}
