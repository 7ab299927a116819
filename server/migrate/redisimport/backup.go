package redisimport

import (
	"encoding/gob"
	"fmt"
	"io"
	"slices"

	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/backup/merged"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/xq"
	"github.com/millrace-io/millrace/streams"
)

// CheckBackup returns an error if the node lacks a database, a permission, the feature level or the
// space that PutBackup needs. It changes no key.
func (l *Loader) CheckBackup(saved offline.Saved, large *LargeKeys) error {
	c := newTargetCheck(l)
	for _, t := range saved.Topics {
		c.topic(t)
	}
	for _, k := range saved.Keys {
		c.plainKey(k.Database, k.Name, sizeOf(int64(len(k.Name)+len(k.Value)), k.IsStream))
		c.restore(k.Name, k.Value)
	}
	if err := large.each(c.largeKey); err != nil {
		return err
	}
	if err := c.finish(); err != nil || !l.replace {
		return err
	}
	for _, t := range saved.Topics {
		if err := l.checkLayout(t, saved.Topics); err != nil {
			return nothingImported(err)
		}
	}
	return nil
}

// checkLayout returns an error if t cannot replace a dead-letter topic with other SHARDS or KEY. While a
// queue that is not imported uses that topic, DEL empties it but keeps its layout.
func (l *Loader) checkLayout(t *merged.Topic, imported []*merged.Topic) error {
	if err := l.use(t.Database); err != nil {
		return err
	}
	live, _ := l.xq().Layout(t.Name)
	if live.Shards == 0 || hasLayoutOf(live, t) {
		return nil
	}
	return scanKeys(l.batch, []int{t.Database}, keysPerBatch, func(database int, names []string) error {
		var calls []call
		for _, name := range names {
			if !slices.ContainsFunc(imported, func(other *merged.Topic) bool { return other.Database == database && other.Name == name }) {
				calls = append(calls, xq.InfoCommand(name))
			}
		}
		infos, err := l.batch(database, calls)
		if i := slices.IndexFunc(infos, func(info any) bool { return sendsDeadLetters(info, t.Name) }); i >= 0 {
			return fmt.Errorf("topic %.200q has other SHARDS or KEY than in the backup, and receives the dead letters of %.200q: "+
				"import both, or change that DEADLETTER setting", t.Name, calls[i][1])
		}
		return err
	})
}

// sendsDeadLetters reports whether a group in a reply of XQ.INFO has this dead-letter topic.
func sendsDeadLetters(info any, to string) bool {
	return slices.ContainsFunc(xqreply.InfoOf(info).Groups, func(g xqreply.Group) bool {
		values, _ := queueopts.Get(g.Settings, "DEADLETTER")
		return len(values) == 2 && values[1] == to
	})
}

// largeKey checks the commands of putLarge.
func (c *targetCheck) largeKey(k *largeKey, entries *gob.Decoder) error {
	c.plainKey(k.Database, k.Name, sizeOf(int64(len(k.Value))+k.EntryBytes, k.IsStream))
	if k.IsStream {
		c.stagedStream(k.Name, k.Value)
		c.probe(k.Name, expiry(missingKey(k.Name), k.Deadline))
		return skipEntries(k, entries)
	}
	value, err := k.fileKey()
	if err == nil {
		c.pieces(value)
	}
	return err
}

// PutBackup writes the keys and topics of a backup, and describes each topic to report. A topic
// cannot be replaced atomically, so its entries are stored on the node before anything is deleted.
func (l *Loader) PutBackup(saved offline.Saved, large *LargeKeys, report io.Writer) (err error) {
	defer streams.Catch(&err)
	topics, err := l.stageTopics(saved.Topics)
	if err != nil {
		return nothingImported(err)
	}
	if err := large.each(l.putLarge); err != nil {
		return err
	}
	for _, k := range saved.Keys {
		if err := l.putSaved(k); err != nil {
			return err
		}
	}
	return l.commitTopics(topics, report)
}

func (l *Loader) putSaved(k offline.SavedKey) error {
	var notice string
	if k.IsStream {
		k.Value, notice = fitDump(k.Name, k.Value, exactExtent)
	}
	if notice == "" {
		return l.Put(k.Database, k.Name, k.Deadline, k.Value)
	}
	if err := l.use(k.Database); err != nil {
		return err
	}
	reply, err := l.do(l.restoreCommand(k.Name, k.Deadline, k.Value)...).Result()
	if err == nil { // the node has not kept an existing key
		l.notify(notice)
	}
	return l.counting(k.Name)(reply, err)
}
