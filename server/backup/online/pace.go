package online

import (
	"io"
	"time"

	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/replication"
)

// paceStep is the size of a step. Without pauses between steps, the p99 latency of XADD rises 6 to 14 times
// (measured with 470 MB, two cores and 2000 XADDs/s).
const paceStep = 128 << 10

// pace divides a backup into steps for the node's pacer.
type pace struct {
	pacer *pacer.Pacer
	bytes int       // bytes written since the last pause
	began time.Time // when the current step began
}

func (b *Backups) newPace() *pace { return &pace{pacer: b.o.Disk.Pacer} }

// of returns a writer that throttles sections on their way to w.
func (p *pace) of(w replication.SectionWriter) replication.SectionWriter { return paced{w, p} }

// paced is a throttled replication.SectionWriter.
type paced struct {
	replication.SectionWriter
	*pace
}

// Section implements replication.SectionWriter.
func (p paced) Section(kind uint8, body []byte) error {
	return p.step(len(body), func() error { return p.SectionWriter.Section(kind, body) })
}

// pacedWriter is a throttled io.Writer.
type pacedWriter struct {
	to io.Writer
	*pace
}

// Write implements io.Writer.
func (p pacedWriter) Write(b []byte) (n int, err error) {
	for n < len(b) && err == nil {
		part := b[n:min(n+paceStep, len(b))]
		err = p.step(len(part), func() error {
			written, err := p.to.Write(part)
			n += written
			return err
		})
	}
	return n, err
}

// step calls write, counts its bytes, and pauses once they add up to paceStep.
func (p *pace) step(bytes int, write func() error) error {
	if p.began.IsZero() {
		p.began = time.Now()
	}
	err := write()
	p.bytes += bytes
	if err == nil && p.bytes >= paceStep {
		time.Sleep(p.pacer.Step(pacer.Backups, time.Since(p.began)))
		p.bytes, p.began = 0, time.Now()
	}
	return err
}
