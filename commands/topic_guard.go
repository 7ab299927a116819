package commands

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"strconv"

	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/resp/wire"
)

// unresolved begins the errors with which a command returns to the router, which then resolves its topics and runs it again.
const unresolved = "TRYAGAIN unresolved topic: "

var (
	// ErrTopicUnknown means that the command was routed as for a plain key, and has changed nothing.
	ErrTopicUnknown = errors.New(unresolved + "this node has not loaded its definition")
	// ErrTopicCreated is like ErrTopicUnknown for a command that was blocked before the topic existed.
	ErrTopicCreated = errors.New(unresolved + "it was just created")
	// ErrShardMissing means that the command was routed to a shard that does not exist, and has changed nothing.
	ErrShardMissing = errors.New(unresolved + "a shard was deleted")
	// ErrNeedsSpans means that the command was routed as below feature.Spans, and has changed nothing.
	ErrNeedsSpans = errors.New(unresolved + "the feature level has risen")

	// ErrSwapWithTopic is the error of SWAPDB.
	ErrSwapWithTopic = errors.New("ERR SWAPDB is not supported for a database with a topic: delete the topic first")

	errShardKey      = errors.New("ERR the key is reserved for a shard of a topic: use the topic's name")
	errTopicInScript = errors.New("ERR scripts cannot use topics: use MULTI, or a plain stream")
)

// topicsRemain is followed by the number of other keys that DEL has deleted.
const topicsRemain = unresolved + "other keys deleted: "

// IsUnresolved reports whether a reply asks the router to resolve the command's topics.
func IsUnresolved(reply []byte) bool { return bytes.HasPrefix(reply, []byte("-"+unresolved)) }

// DeletedBesideTopics parses the reply of a DEL that has deleted its other keys, and has left the topics to the router.
func DeletedBesideTopics(reply []byte) (n int64, ok bool) {
	count, ok := bytes.CutPrefix(reply, []byte("-"+topicsRemain))
	if !ok {
		return 0, false
	}
	return ParseInt(bytes.TrimSpace(count))
}

func appendTopicsRemain(out []byte, deleted int64) []byte {
	return wire.AppendError(out, topicsRemain+strconv.FormatInt(deleted, 10))
}

// TakesTopicNote reports whether Request.Note is a topic.Note for the command.
func (c *Command) TakesTopicNote() bool { return !c.Scripts && !c.Has(UsesFieldsets) }

// checkTopicKeys keeps commands away from definitions and shards, unless a router has addressed them.
func checkTopicKeys(c *Call) error {
	if c.Command.Scripts || c.Command.unguarded { // the commands that a script calls are guarded
		return nil
	}
	var note topic.Note
	if c.Command.TakesTopicNote() {
		note = topic.ParseNote(c.Note)
	}
	var few [topic.DefaultShards]Key
	keys := c.Command.appendKeys(few[:0], c.Args, false)
	for _, k := range keys {
		if note.ID != 0 {
			key, _ := c.KeyToChange(c.DB, c.Args[k.Index]) // the database caches a lookup for writing
			if !streamOf(key).Shard().Serves(note.ID) {
				return ErrShardMissing
			}
			note.ID = cmp.Or(note.Second, note.ID)
			continue
		}
		switch s := c.DB.TopicKey(c.Args[k.Index]); {
		case s == nil || k.spec.routedOnly:
		case s.Shard() != nil:
			return errShardKey
		default:
			if err := checkTopicName(c, len(keys)); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkTopicName decides about a command with the given number of keys, one of which is the name of a topic.
//
// Even a command that the router does not change returns to it, because earlier commands of the connection may have done so. A command
// with other keys cannot, because later commands for those keys would overtake it.
func checkTopicName(c *Call, keys int) error {
	cmd := c.Command
	forStreams := cmd.isForStreams()
	harmless := cmd.Flags&ReadOnly != 0 && !cmd.MayReadTopics() && !cmd.Has(Watches)
	deletes := cmd.Name == "del" || cmd.Name == "unlink"
	returns := c.Note == nil && cmd.TakesTopicNote()
	switch {
	case harmless && (c.InExec || keys > 1 || !returns), deletes && keys > 1 && !c.InExec:
		return nil
	case c.inScript:
		return errTopicInScript
	case c.Woken && !forStreams: // a blocked pop ignores keys of other types
		return nil
	case c.Woken:
		return ErrTopicCreated
	case returns && (forStreams || deletes || keys == 1):
		return ErrTopicUnknown
	}
	return notOnTopic(cmd)
}

func (c *Command) isForStreams() bool {
	return c.Categories&CatStream != 0 && c.Name != "xq.layout" || c.In("memory")
}

// MayReadTopics reports whether a read needs more of a topic than its name.
func (c *Command) MayReadTopics() bool { return c.isForStreams() || c.Name == "dump" }

// notOnTopic returns the error for a command that cannot work on a topic.
func notOnTopic(cmd *Command) error {
	var advice string
	switch cmd.FullName() {
	case "expire", "expireat", "pexpire", "pexpireat", "persist":
		advice = "limit the age of its entries with XQ.SET MAXAGE"
	case "rename", "renamenx", "copy", "move":
		advice = "create another topic, and copy the entries with XREAD and XADD"
	case "dump":
		advice = "use millrace backup or millrace export"
	case "watch":
		advice = "use MULTI without WATCH, and XADD with IDMP"
	case "xq.workflow|info", "xq.workflow|steps", "xq.workflow|list", "xq.workflow|cancel", "xq.workflow|forget":
		advice = "only a plain stream can have workflows"
	case "xsetid":
		advice = "its shards assign the IDs; use a plain stream to set them"
	default:
		return fmt.Errorf("WRONGTYPE %s is not supported on a topic: use another key, or DEL the topic with all its entries", cmd.Title())
	}
	return fmt.Errorf("ERR %s is not supported on a topic: %s", cmd.Title(), advice)
}
