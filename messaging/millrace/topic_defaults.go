package millrace

import (
	"context"
	"errors"
	"fmt"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/messaging"
)

// setKeys sends UniqueBy or the settings of compaction for a message's topic, and keeps its others.
// It skips a dead-letter topic, which must keep every message.
func (b *Broker) setKeys(ctx context.Context, has *capabilities, m *messaging.Message) error {
	var options []any
	for _, o := range [][2]string{{"UNIQUEBY", b.UniqueBy}, {"COMPACTBY", b.CompactBy}, {"TOMBSTONE", b.Tombstone}} {
		if o[1] != "" {
			options = append(options, o[0], o[1])
		}
	}
	if b.CompactAfter > 0 {
		options = append(options, "COMPACTAFTER", millis(b.CompactAfter))
	}
	_, isDeadLetter := m.Headers["dead-group"]
	switch {
	case options == nil, isDeadLetter:
		return nil
	case !has.keys:
		return fmt.Errorf("%w: UniqueBy and CompactBy need Millrace 0.7, at feature level 7", errors.ErrUnsupported)
	}
	err := b.client.Do(ctx, append([]any{"XQ.ALTER", m.Topic}, options...)...).Err()
	if errcode.Is(err, errcode.NoSuchKey) {
		return b.client.Do(ctx, append([]any{"XQ.SET", m.Topic}, options...)...).Err()
	}
	return err
}

// checkUnkeyed returns an error if a topic has UNIQUEBY or COMPACTBY. A copy for one group would then
// absorb the jobs of the others, or replace a later message. A user who may not ask gets no error.
func (b *Broker) checkUnkeyed(ctx context.Context, has *capabilities, topic string) error {
	if !has.keys {
		return nil
	}
	reply, err := b.client.Do(ctx, "XQ.INFO", topic).Result()
	if err != nil && !errcode.Is(err, errcode.NoSuchKey) && !errcode.Is(err, errcode.NoPerm) {
		return b.Failure(err)
	}
	settings := xqreply.InfoOf(reply).Settings
	for _, option := range []string{"UNIQUEBY", "COMPACTBY"} {
		if _, isSet := queueopts.Get(settings, option); isSet {
			return fmt.Errorf("%w: topic %q has %s, so only the server can redrive to it: use Redrive and the default dead-letter topic",
				errors.ErrUnsupported, topic, option)
		}
	}
	return nil
}
