package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/queueopts"
)

// missingGroup is a group that does not exist. A node checks permissions and settings first.
const missingGroup = "millrace-settings-check"

// checkNewStream rejects settings before their stream is created. Deleting it afterwards could
// delete entries that producers have added meanwhile.
func (a *Admin) checkNewStream(ctx context.Context, name string, isTopic bool, keyField string, settings Settings) error {
	if err := cmp.Or(asReply(commands.CheckZeroLimits(settings.Set)), settings.check(isTopic, name), settings.checkKeyField(isTopic, keyField)); err != nil {
		return err
	}
	return unlessMissing(a.sendChange(ctx, settings, name))
}

// checkNewGroup rejects settings before their group is created. A worker may not delete it afterwards.
func (a *Admin) checkNewGroup(ctx context.Context, stream, group string, settings Settings) error {
	next, err := settings.applyTo(stream, nil)
	if err != nil || settings.IsEmpty() {
		return err
	}
	err = settings.check(false, stream, "GROUP", group)
	if err != nil && !errcode.Is(err, errcode.CrossSlot) { // only the node knows whether the stream is a topic
		return err
	}
	if err := a.checkDeadLetterKey(ctx, settings); err != nil {
		return err
	}
	err = a.sendChange(ctx, settings, stream, "GROUP", missingGroup)
	return explainDeadLetterKey(unlessMissing(err), stream, next)
}

// checkDeadLetterKey rejects a dead-letter key of another type. For a plain stream, a node reports
// that only once a job fails. The check is skipped if TYPE fails, as workers need not be allowed it.
func (a *Admin) checkDeadLetterKey(ctx context.Context, settings Settings) error {
	values, ok := queueopts.Get(settings.Set, "DEADLETTER")
	if !ok {
		return nil
	}
	key := string(values[1])
	kind, err := a.Do(ctx, "TYPE", key).Text()
	if err != nil || kind == "none" || kind == "stream" {
		return nil
	}
	return fmt.Errorf("dead-letter key %q is a %s, not a stream: name another with --dead-letter", key, kind)
}

// checkChange rejects a change that is invalid for the current settings of its target, which is as
// in alter, before the user is asked to confirm it.
func (s *Settings) checkChange(current []display.Text, target ...string) error {
	words := make([]string, len(current))
	for i, word := range current {
		words[i] = string(word)
	}
	return asReply(commands.CheckAlteration(words, commands.ArgsOf(s.command(target...))))
}

// asReply returns an error of the commands' own checks as if a node had replied with it.
func asReply(err error) error {
	if err == nil {
		return nil
	}
	return withFlagNames(redisconn.Error(err.Error()))
}

func unlessMissing(err error) error {
	if errcode.Is(err, errcode.NoGroup, errcode.NoSuchKey) {
		return nil
	}
	return withFlagNames(err)
}

// checkKeyField rejects an index by another field than that which selects the shard of a new topic.
func (s *Settings) checkKeyField(isTopic bool, keyField string) error {
	for _, token := range []display.Text{"UNIQUEBY", "COMPACTBY"} {
		if field, ok := queueopts.Get(s.Set, token); ok && isTopic && (keyField == "" || string(field[0]) != keyField) {
			return fmt.Errorf("on a topic, %s must name the same field as --key-field", flagOf(string(token)))
		}
	}
	return nil
}

// check validates the settings of a new stream or group with the parser of XQ.SET. For a missing
// target, XQ.ALTER checks combinations only with ACKWAIT.
func (s *Settings) check(isTopic bool, target ...string) error {
	if option := queueopts.FirstPerShard(s.Set); option != "" && isTopic && !s.PerShard {
		return fmt.Errorf("%s applies to each shard of a topic: give the limit for one shard, and add --per-shard", flagOf(string(option)))
	}
	args := slices.Concat([][]byte{[]byte("XQ.SET")}, commands.ArgsOf(target), commands.ArgsOf(s.Set))
	return asReply(commands.CheckNewSettings(args))
}
