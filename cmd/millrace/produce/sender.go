package produce

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/server/xq/records"
)

const (
	maxBatch      = 2000
	maxBatchBytes = 1 << 20
	// These are the lowest defaults of any server. They are assumed if the user may not run XINFO.
	defaultWindow = 100 * time.Second
	defaultIDs    = 100
)

// sender stores batches of records, one at a time.
type sender struct {
	Options
	session *client.Session
	result  Result

	idempotent bool
	window     time.Duration // for which the server deduplicates
	layout     topic.Spec    // has no shards for a plain stream
	batchSize  int           // 0 until the first record has created the stream

	pending   []*records.Record // of the current batch, in order; not known to be stored
	lastLine  int
	batchSent time.Time
	lostAt    time.Time // when pending records were first sent with an unknown outcome
	reported  time.Time // of the last message about a full stream
	buffer    []byte
}

func newSender(session *client.Session, o Options) *sender {
	return &sender{Options: o, session: session, idempotent: true, window: defaultWindow}
}

func (s *sender) uncertain() bool { return !s.lostAt.IsZero() }

func (s *sender) store(ctx context.Context, all []records.Record) error {
	for len(all) > 0 {
		if ctx.Err() != nil {
			return errInterrupted
		}
		if s.batchSize == 0 && s.result.Stored > 0 {
			if err := s.inspect(ctx); err != nil {
				return err
			}
		}
		for size := 0; len(all) > 0 && len(s.pending) < max(s.batchSize, 1); all = all[1:] {
			for _, text := range all[0].Fields {
				size += len(text)
			}
			if size > maxBatchBytes && len(s.pending) > 0 {
				break
			}
			s.pending, s.lastLine = append(s.pending, &all[0]), all[0].LastLine
		}
		if err := s.checkSize(ctx); err != nil {
			return err
		}
		if err := s.storePending(ctx); err != nil {
			return err
		}
	}
	return nil
}

// inspect determines how many records a batch may have.
func (s *sender) inspect(ctx context.Context) error {
	info, infoErr := s.session.Do(ctx, "XINFO", "STREAM", s.Stream).Result()
	layout, layoutErr := s.session.XQ(ctx).Layout(s.Stream)
	multiErr := s.session.Retry(ctx, func(d *redisconn.Duplex) error {
		if err := cmp.Or(d.Write([]byte(multi+exec)), d.Flush()); err != nil {
			return err
		}
		_, rejected, err := readTransaction(d, 0)
		return cmp.Or(err, rejected)
	})
	for _, err := range []error{infoErr, layoutErr, multiErr} {
		if redisconn.IsFailure(err) || client.IsTransient(err) {
			return err
		}
	}
	limits := redisconn.FieldsOf(info)
	s.layout = layout
	s.window = cmp.Or(time.Duration(limits.Int("idmp-duration"))*time.Second, defaultWindow)
	s.batchSize = maxBatch
	if s.idempotent {
		s.batchSize = min(maxBatch, cmp.Or(int(limits.Int("idmp-maxsize")), defaultIDs))
	}
	if multiErr != nil {
		s.stopBatching("+multi +exec")
	}
	return nil
}

func (s *sender) stopBatching(missing string) {
	s.batchSize = 1
	s.session.Server.Notify("Sending one record at a time: batches need " + missing + ".")
}

func (s *sender) storePending(ctx context.Context) error {
	s.batchSent = time.Now()
	for delay := time.Millisecond; len(s.pending) > 0; {
		before := len(s.pending)
		err := s.session.Retry(ctx, s.attempt)
		switch {
		case err == nil:
		case errcode.Is(err, errcode.Full):
			if time.Since(s.reported) > time.Minute {
				s.reported = time.Now()
				s.session.Server.Notify(fmt.Sprintf("The stream is full at line %d; waiting for consumers.", s.pending[0].Line))
			}
			delay = min(2*delay, 500*time.Millisecond)
			if len(s.pending) < before {
				delay = time.Millisecond
			}
			if !syncx.Sleep(ctx, delay) {
				return errInterrupted
			}
		case s.idempotent && s.result.Stored == 0 && errcode.Is(err, errcode.InvalidID):
			s.idempotent, s.lostAt = false, time.Time{} // before 8.6, Redis reads IDMP as an ID
		case s.batchSize > 1 && errcode.Is(err, errcode.CrossSlot):
			s.stopBatching("+xq.layout")
		default:
			return s.explainSize(err)
		}
	}
	return nil
}

// attempt sends pending records once, and removes those that are stored.
func (s *sender) attempt(d *redisconn.Duplex) error {
	switch {
	case !s.uncertain():
	case !s.idempotent:
		return errors.New("the connection was lost, and the server cannot deduplicate a retry")
	case time.Since(s.lostAt) > s.window*4/5: // the rest is for the retry to be applied
		return fmt.Errorf("the outage was too long for the deduplication window of %v", s.window)
	}
	sent := time.Now()
	shards := s.byShard()
	stored, failures := s.exchange(d, shards)
	if s.uncertain() && time.Since(s.lostAt) > s.window {
		return fmt.Errorf("a retry has outlasted the deduplication window of %v, and may have added duplicates", s.window)
	}
	s.pending = s.pending[min(len(s.pending), max(s.batchSize, 1)):]
	unsent := len(s.pending)
	for i, shard := range shards {
		s.result.Stored += stored[i]
		s.pending = append(s.pending, shard[stored[i]:]...)
	}
	slices.SortFunc(s.pending, func(a, b *records.Record) int { return a.Number - b.Number })

	// FULL settles an earlier attempt too, because a duplicate is recognized before that check.
	full := cmp.Or(failures...)
	failures = slices.DeleteFunc(failures, func(err error) bool { return err == nil || errcode.Is(err, errcode.Full) })
	if len(failures)+unsent == 0 {
		s.lostAt = time.Time{}
	} else if !s.uncertain() && slices.ContainsFunc(failures, client.IsUncertain) {
		s.lostAt = sent
	}
	return cmp.Or(append(failures, full)...)
}

// byShard groups the records to send by their shard.
func (s *sender) byShard() [][]*records.Record {
	shards := make([][]*records.Record, max(s.layout.Shards, 1))
	for _, r := range s.pending[:min(len(s.pending), max(s.batchSize, 1))] {
		n := s.shardOf(r)
		shards[n] = append(shards[n], r)
	}
	return slices.DeleteFunc(shards, func(shard []*records.Record) bool { return len(shard) == 0 })
}

func (s *sender) shardOf(r *records.Record) int {
	if s.layout.Shards == 0 {
		return 0
	}
	for pair := range slices.Chunk(r.Fields, 2) {
		if s.layout.Key != "" && pair[0] == s.layout.Key {
			return s.layout.ShardOfValue([]byte(pair[1]))
		}
	}
	return s.layout.ShardOfValue([]byte(strconv.Itoa(r.Number)))
}
