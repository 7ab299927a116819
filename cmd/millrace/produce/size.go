package produce

import (
	"context"
	"fmt"
	"strconv"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/xq/records"
)

const sizeSetting = "proto-max-bulk-len"

// longField returns the size of the longest pending field, or 0 if every server accepts it. The
// lowest limit is maxBatchBytes, so a record with a longer field is alone in its batch.
func (s *sender) longField() (size int) {
	if len(s.pending) != 1 {
		return 0
	}
	for _, text := range s.pending[0].Fields {
		if len(text) > maxBatchBytes {
			size = max(size, len(text))
		}
	}
	return size
}

// checkSize rejects a record before it is sent, if the user may read the limit. The server would
// close the connection during the write, which looks like an outage.
func (s *sender) checkSize(ctx context.Context) error {
	size := s.longField()
	if size == 0 {
		return nil
	}
	reply, _ := s.session.Do(ctx, "CONFIG", "GET", sizeSetting).Result()
	if limit, err := strconv.Atoi(redisconn.FieldsOf(reply).Text(sizeSetting)); err == nil && size > limit {
		return s.tooLarge()
	}
	return nil
}

// explainSize adds the size of the pending record to an error that the size may have caused.
func (s *sender) explainSize(err error) error {
	switch size := s.longField(); {
	case size == 0:
	case errcode.Is(err, errcode.BulkTooLong):
		return s.tooLarge()
	case redisconn.IsFailure(err):
		return fmt.Errorf("%w; a field of %d bytes may exceed the server's %s or client-query-buffer-limit", err, size, sizeSetting)
	}
	return err
}

func (s *sender) tooLarge() error {
	err := fmt.Errorf("a field of %d bytes exceeds the server's setting %s", s.longField(), sizeSetting)
	return &records.BadRecord{Span: s.pending[0].Span, Err: err}
}
