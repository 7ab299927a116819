package redisimport

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/rdb"
	"github.com/millrace-io/millrace/server/backup/merged"
)

// targetCheck finds the reasons for which a node would reject a part of an import, before the first
// key is written. Its methods pipeline their commands, and finish returns the first error.
//
// A node checks permissions, and in a cluster the feature level, before it parses arguments. So a
// probe is the real command with an invalid argument, or on a missing key. ACL DRYRUN and MULTI are
// not used, because they need permissions that the import does not.
type targetCheck struct {
	node         *Loader
	table        *commands.Table
	dryRun       bool
	unrestricted bool   // the user has all permissions, so only levels are probed
	level        uint32 // the highest feature level that was probed
	space        *space // nil unless keys are replaced
	err          error

	streams []dbKey // streams and topics that plain keys would replace; owned by the reply handlers
}

// invalid is neither an option, a number, an ID nor a script.
const invalid = "?"

// missingKey returns an unused name that the same ACL patterns match as a key's staging key.
func missingKey(name string) string { return name + stagingSuffix + "check" }

func newTargetCheck(l *Loader) *targetCheck {
	c := &targetCheck{node: l, table: control.NewTable()}
	if name, err := l.do("ACL", "WHOAMI").Text(); err == nil {
		user := redisconn.FieldsOf(l.do("ACL", "GETUSER", name).Val())
		c.unrestricted = user.Text("commands") == "+@all" && user.Text("keys") == "~*"
	}
	if l.replace {
		c.space = spaceOf(l)
	}
	return c
}

func (c *targetCheck) use(database int) {
	if c.err == nil {
		c.err = c.node.use(database)
	}
}

func (c *targetCheck) send(command call, h handler) {
	if c.err == nil {
		c.err = c.node.send(command, h)
	}
}

func (c *targetCheck) wait() {
	if c.err == nil {
		c.err = c.node.wait()
	}
}

// probe sends commands that have no effect. name is the key or library that needs them.
func (c *targetCheck) probe(name string, probes ...call) {
	for _, p := range probes {
		level := c.levelOf(p)
		if c.unrestricted && level <= c.level {
			continue
		}
		c.level = max(c.level, level)
		dead := c.deadLettersOf(p) // the handler runs after the payload's buffer is reused
		c.send(p, func(_ any, err error) error {
			if len(dead) > 0 && errcode.Is(err, errcode.DeniedKey) {
				return fmt.Errorf("%.200q needs %s %.200q, and write access to its dead-letter streams %.200q: %w", name, p[0], p[1], dead, err)
			}
			if err != nil && (isFatal(err) || errcode.IsBelowLevel(err) || level > 0 && isUnavailable(err)) {
				return fmt.Errorf("%.200q needs %s %.200q: %w", name, p[0], p[1], err)
			}
			return nil
		})
	}
}

// deadLettersOf returns the dead-letter streams in the payload of a command, if they could be denied.
func (c *targetCheck) deadLettersOf(command call) [][]byte {
	if c.unrestricted || command[0] != "RESTORE" && command[0] != "XQ.RESTORE" {
		return nil
	}
	args := argumentsOf(command)
	names := c.table.Named(args).Names(args, nil)
	slices.SortFunc(names, bytes.Compare)
	return slices.CompactFunc(names, bytes.Equal)
}

func argumentsOf(command call) [][]byte {
	args := make([][]byte, len(command))
	for i, arg := range command {
		value, isBytes := arg.([]byte)
		if !isBytes {
			value = fmt.Append(nil, arg)
		}
		args[i] = value
	}
	return args
}

// levelOf returns the feature level that a command needs. Reads need none.
func (c *targetCheck) levelOf(command call) uint32 {
	args := argumentsOf(command)
	known := c.table.Named(args)
	if known.Class == commands.Read {
		return 0
	}
	level, _ := known.Needs(args)
	return level
}

// plainKey begins the check of a key that is not a topic.
func (c *targetCheck) plainKey(database int, name string, size keySize) {
	c.use(database)
	if !c.node.replace {
		return
	}
	c.space.needed.add(size)
	c.send(call{"TYPE", name}, func(kind any, err error) error {
		if kind == "stream" || err != nil {
			c.streams = append(c.streams, dbKey{database, name})
		}
		return nil
	})
	if c.space.limitsMemory() {
		c.send(call{"MEMORY", "USAGE", name}, c.space.countFreed)
	}
}

func (c *targetCheck) restore(name string, payload []byte) {
	c.probe(name, call{"RESTORE", name, 0, payload, invalid})
}

// staged checks the commands that every staging key needs.
func (c *targetCheck) staged(name string) {
	key := missingKey(name)
	c.probe(name, call{"DEL", key}, call{"PEXPIRE", key, invalid})
	if !c.node.replace {
		c.probe(name, call{"EXISTS", name})
	}
}

// pieces checks the commands of putPieces.
func (c *targetCheck) pieces(k *rdb.FileKey) {
	name := string(k.Name)
	key := missingKey(name)
	c.staged(name)
	c.probe(name, expiry(key, k.Deadline), call{c.node.renameCommand(), key, key}, call{"PEXPIRE", name, invalid})
	if k.FieldsExpire() {
		c.probe(name, call{"HPEXPIREAT", key, invalid, "FIELDS", 1, ""})
	}
	switch k.Type() {
	case rdb.StreamType:
		c.restore(key, []byte{})
		c.probe(name, call{"XADD", key, invalid, "", ""}, call{"XSETID", key, invalid})
	case rdb.Hash, rdb.SortedSet:
		c.probe(name, call{addCommands[k.Type()], key, invalid, invalid, invalid})
	default: // these commands have no invalid form, so the key is created and deleted
		if !c.dryRun && !c.unrestricted {
			c.wait()
			c.probe(name, call{addCommands[k.Type()], key, ""}, call{"DEL", key})
		}
	}
}

// stagedStream checks the commands of putLargeStream.
func (c *targetCheck) stagedStream(name string, dump []byte) {
	c.staged(name)
	c.probe(name, streamProbes(name, missingKey(name), dump)...)
}

// streamProbes returns probes for the commands of fillStream, and XQ.RESTORE.
func streamProbes(name, key string, dump []byte) []call {
	return []call{
		{"XADD", key, invalid, "", ""}, {"XGROUP", "CREATE", key, "", invalid}, {"XSETID", key, invalid}, {"XLEN", key},
		{"XQ.RESTORE", name, key, dump, invalid},
	}
}

// stagedShards checks the permissions for the staging keys of a topic, without which it cannot keep its IDs.
// Unlike probe, it accepts a node that is too old for the commands.
func (c *targetCheck) stagedShards(t *merged.Topic) {
	if c.unrestricted {
		return
	}
	var keys []string
	for shard := range t.Config.Shards {
		keys = append(keys, missingKey(stagingPrefix(t, shard)))
	}
	for _, key := range slices.Compact(keys) {
		probes := []call{{"DEL", key}, {"PEXPIRE", key, invalid}}
		for _, p := range append(probes, streamProbes(t.Name, key, []byte{})...) {
			c.send(p, func(_ any, err error) error {
				if !hasCode(err, errcode.NoPerm) {
					return nil
				}
				rule := "+" + strings.ToLower(fmt.Sprint(p[0]))
				if errcode.Is(err, errcode.DeniedKey) {
					rule = "~*" + t.Name + stagingSuffix + "*"
				}
				return fmt.Errorf("topic %.200q is imported through temporary keys: grant the user %.200q: %w", t.Name, rule, err)
			})
		}
	}
}

// topic checks the commands of topicCopy at any feature level.
func (c *targetCheck) topic(t *merged.Topic) {
	name, key := t.Name, missingKey(stagingPrefix(t, 0))
	c.use(t.Database)
	c.send(call{"MILLRACE", "DATABASE", t.Database}, func(mode any, _ error) error {
		if strings.EqualFold(fmt.Sprint(mode), "unsharded") {
			return fmt.Errorf("database %d is unsharded, so it cannot have the topic %.200q: exclude it with --match", t.Database, name)
		}
		return nil
	})
	c.probe(name, call{"XQ.TOPIC", name, invalid}, call{"XCFGSET", name, invalid}, call{"XQ.SET", name, invalid},
		call{"XREVRANGE", name, invalid, invalid})
	c.stagedShards(t)
	if len(t.Config.Groups) > 0 {
		c.probe(name, call{"XGROUP", "CREATE", key, "", invalid}, call{"XGROUP", "SETID", key, "", invalid}, call{"XQ.PAUSE", key, ""})
	}
	for _, dead := range deadLetterTopics(t) {
		c.probe(name, call{"XADD", dead, invalid, "", ""})
	}
	if c.space != nil {
		for s := range t.Shards {
			c.space.needed.add(keySize{entries: s.EntryBytes()})
		}
	}
}

func (c *targetCheck) scheduled(name string, withCron bool) {
	timing := "AT"
	if withCron {
		timing = "CRON"
	}
	c.probe(name, call{"XQ.SCHEDULE", name, "", timing, invalid, "*", "", ""})
}

// code checks the commands of loadCode.
func (c *targetCheck) code(file *rdb.FileReader) error {
	for _, source := range file.Libraries() {
		c.probe(libraryName(source), call{"FUNCTION", "LOAD", invalid})
	}
	if len(file.Scripts()) > 0 {
		c.probe("scripts", call{"SCRIPT", "LOAD", invalid})
	}
	return c.err
}

// finish completes the check, and returns its first error.
func (c *targetCheck) finish() error {
	c.wait()
	for i := 0; c.err == nil && i < len(c.streams); i++ {
		k := c.streams[i]
		c.use(k.database)
		c.send(call{"XQ.LAYOUT", k.name}, func(layout any, _ error) error {
			if xqreply.InfoOf(layout).Layout.Shards > 0 {
				return replacesTopicError(k.name)
			}
			return nil
		})
	}
	c.wait()
	if c.err == nil && c.space != nil {
		c.err = c.space.check()
	}
	return nothingImported(c.err)
}

func nothingImported(cause error) error {
	if cause == nil {
		return nil
	}
	return fmt.Errorf("%w; nothing was imported", cause)
}
