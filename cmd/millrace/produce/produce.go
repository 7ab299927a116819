package produce

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/xq/records"
)

// maxChunks bounds the reads of input that are queued, and those that make up one batch.
const maxChunks = 16

// Options configure a run.
type Options struct {
	Stream   string
	Producer string // the producer ID for IDMP
	Input    records.Options
	// Progress is called after each batch, with its bytes of input.
	Progress func(bytes int)
}

// Result counts the records that are known to be stored.
type Result struct {
	Stored int    `json:"stored"`
	LastID string `json:"last_id"`
}

// chunk holds the records from one read of the input.
type chunk struct {
	records []records.Record
	bytes   int
}

// chunker queues the parsed records before each read, which may block.
type chunker struct {
	from    io.Reader
	next    chunk
	queue   chan chunk // closed at the end of the input
	stopped <-chan struct{}
}

// Read implements io.Reader.
func (c *chunker) Read(b []byte) (int, error) {
	if err := c.flush(); err != nil {
		return 0, err
	}
	n, err := c.from.Read(b)
	c.next.bytes += n
	return n, err
}

func (c *chunker) flush() error {
	if len(c.next.records) == 0 {
		return nil
	}
	select {
	case c.queue <- c.next:
		c.next = chunk{records: make([]records.Record, 0, len(c.next.records)+1)}
		return nil
	case <-c.stopped:
		return errInterrupted
	}
}

var errInterrupted = errors.New("interrupted")

// Run stores the records of the input. After an error, a read of the input may still be blocked.
func Run(ctx context.Context, session *client.Session, o Options, in io.Reader) (Result, error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	s := newSender(session, o)
	c := &chunker{from: in, queue: make(chan chunk, maxChunks), stopped: ctx.Done()}
	var invalid error
	go func() {
		defer close(c.queue)
		err := records.Read(c, o.Input, func(r records.Record) { c.next.records = append(c.next.records, r) })
		invalid = cmp.Or(c.flush(), err)
	}()
	var batch []records.Record
	for {
		select {
		case <-ctx.Done():
			return s.result, s.explain(errInterrupted)
		case first, more := <-c.queue:
			if !more {
				return s.result, s.explain(invalid)
			}
			batch = append(batch[:0], first.records...)
			for range len(c.queue) {
				next := <-c.queue
				batch = append(batch, next.records...)
				first.bytes += next.bytes
			}
			if err := s.store(ctx, batch); err != nil {
				return s.result, s.explain(err)
			}
			o.Progress(first.bytes)
		}
	}
}

// One stores a single entry.
func One(ctx context.Context, session *client.Session, o Options, fields []string) (Result, error) {
	s := newSender(session, o)
	err := s.store(ctx, []records.Record{{Number: 1, Span: records.Span{Line: 1, LastLine: 1}, Fields: fields}})
	if bad, ok := errors.AsType[*records.BadRecord](err); ok {
		return s.result, bad.Err
	}
	if err != nil && s.uncertain() {
		err = fmt.Errorf("%w; the entry may or may not be stored", err)
	}
	return s.result, err
}

// explain adds to an error what was stored, and how to resume.
func (s *sender) explain(cause error) error {
	if cause == nil {
		return nil
	}
	stored := "Stored " + display.Count(s.result.Stored, "record", "records")
	skip := s.Input.Skip + s.result.Stored
	if bad, ok := errors.AsType[*records.BadRecord](cause); ok {
		omitted := "it"
		if bad.Span.IsMultiline() {
			omitted = "all of " + bad.Span.String()
		}
		return fmt.Errorf("%w. %s. Correct this one and resume with --skip %d, or omit %s with --skip %d", cause, stored, skip, omitted, skip+1)
	}
	if len(s.pending) > 0 {
		first := s.pending[0]
		if s.uncertain() || first.Number != skip+1 {
			flags := fmt.Sprint("--skip ", first.Number-1)
			if s.idempotent {
				flags += " --producer " + s.Producer
			}
			return fmt.Errorf("%w. %s. Lines %d to %d may or may not be stored: resuming with %s can duplicate them%s",
				cause, stored, first.Line, s.lastLine, flags, s.describeWindow())
		}
		cause = fmt.Errorf("line %d: %w", first.Line, cause)
	}
	if s.result.Stored == 0 {
		return fmt.Errorf("%w. Nothing was stored", cause)
	}
	return fmt.Errorf("%w. %s. Resume with --skip %d", cause, stored, skip)
}

func (s *sender) describeWindow() string {
	if !s.idempotent {
		return ""
	}
	return " after " + s.batchSent.Add(s.window).Format(time.TimeOnly)
}
