package online

import (
	"io"
	"time"

	"github.com/millrace-io/millrace/replication"
)

const (
	// A backup pauses after every paceStep bytes, for paceRest times as long as they took. Without pauses, the p99 latency of XADD
	// rises 6 to 14 times (measured with 470 MB, two cores and 2000 XADDs/s).
	paceStep = 128 << 10
	paceRest = 3
	// paceLongest is the longest pause. A slower step was waiting for the disk or the network, not using the CPU.
	paceLongest = 100 * time.Millisecond
)

// pace throttles a backup, to leave CPU time for clients.
type pace struct {
	hurry func() bool // reports whether to skip pauses: a backup pins overwritten data, and must finish quickly if memory is low
	bytes int         // bytes written since the last pause
	began time.Time   // when the current step began
}

// newPace returns the throttle for a backup. It does not pause while Options.Scarce returns true.
func (b *Backups) newPace() *pace { return &pace{hurry: b.o.Scarce} }

// of returns a writer that throttles sections on their way to w. A nil pace does not throttle.
func (p *pace) of(w replication.SectionWriter) replication.SectionWriter {
	if p == nil {
		return w
	}
	return paced{w, p}
}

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
	err = p.step(len(b), func() (err error) {
		n, err = p.to.Write(b)
		return err
	})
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
		if !p.hurry() {
			time.Sleep(min(paceRest*time.Since(p.began), paceLongest))
		}
		p.bytes, p.began = 0, time.Now()
	}
	return err
}
