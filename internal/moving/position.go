package moving

import (
	"io"
	"slices"
	"sync"
	"time"
)

// position knows how much of a spool the node has answered for. That is less than what was read: a buffer and the pipeline lie between.
type position struct {
	io.ReadCloser // the spool
	node          *pipeline
	read          int64 // only Read uses it

	mu    sync.Mutex // covers what follows
	marks []mark     // the node has not answered all commands before them yet; at most one for each such command
	taken int64
}

// mark says that so many bytes of the spool had become so many commands to the node.
type mark struct{ bytes, commands int64 }

// Read implements io.Reader. Its caller has a buffer, and asks for more only when it has sent all that is whole in there.
func (p *position) Read(b []byte) (int, error) {
	sent, answered := p.node.counts()
	p.mu.Lock()
	if last := len(p.marks) - 1; last >= 0 && p.marks[last].commands == sent {
		p.marks = p.marks[:last]
	}
	p.marks = append(p.marks, mark{p.read, sent})
	p.passLocked(answered)
	p.mu.Unlock()
	n, err := p.ReadCloser.Read(b)
	p.read += int64(n)
	return n, err
}

func (p *position) passLocked(answered int64) {
	for len(p.marks) > 0 && p.marks[0].commands <= answered {
		p.taken, p.marks = p.marks[0].bytes, p.marks[1:]
	}
}

// bytes returns how many bytes of the spool are in the node.
func (p *position) bytes() int64 {
	_, answered := p.node.counts()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.passLocked(answered)
	return p.taken
}

// counts returns how many commands were sent, and how many of them are answered.
func (p *pipeline) counts() (sent, answered int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.total, p.total - int64(p.flying)
}

// probes are the offsets that the history of the Redis had at some moments, and that the node has not reached yet. The oldest is first.
type probes []probe

type probe struct {
	at     time.Time
	offset int64
}

// maxProbes bounds probes. When there are more, every second one is dropped.
const maxProbes = 4096

func (p *probes) add(next probe) {
	if len(*p) == maxProbes {
		for i := range maxProbes / 2 {
			(*p)[i] = (*p)[2*i]
		}
		*p = (*p)[:maxProbes/2]
	}
	*p = append(*p, next)
}

// behind returns how long the Redis has had something that a node lacks which has everything up to that offset.
func (p *probes) behind(offset int64, now time.Time) time.Duration {
	*p = slices.DeleteFunc(*p, func(old probe) bool { return old.offset <= offset })
	if len(*p) == 0 {
		return 0
	}
	return now.Sub((*p)[0].at)
}
