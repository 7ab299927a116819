package redisimport

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/rdb"
	"github.com/millrace-io/millrace/streams"
)

// An import raises the size limits that would delete imported entries. The same entries can count as
// more bytes than in the source, because an entry shares its field names with the first of its chunk.

// extent is the size of a stream or a shard. The fields are exported for gob.
type extent struct {
	Entries  int64
	Bytes    int64 // exact, or an upper bound
	HasAcked bool  // all groups have acknowledged some entry, which ACKED would not protect
}

// add counts an entry with an upper bound of its size in any chunk.
func (e *extent) add(fields [][]byte, acked bool) {
	const header = 1 + 2*binary.MaxVarintLen64 + 3*binary.MaxVarintLen32 // flags, ID, field count, two lengths
	e.Entries++
	e.Bytes += header
	e.HasAcked = e.HasAcked || acked
	var length [binary.MaxVarintLen64]byte
	for _, field := range fields {
		e.Bytes += int64(binary.PutUvarint(length[:], uint64(len(field))) + len(field))
	}
}

// maxExtent returns the extent of a stream whose entries are added again.
func maxExtent(s *keyspace.StreamValue) (e extent) {
	var all []*groups.Group
	s.EachGroup(func(_ string, g *groups.Group) bool {
		all = append(all, g)
		return true
	})
	var fields [][]byte
	for cursor := s.Range(streams.ID{}, streams.MaxID); cursor.Next(); {
		fields = cursor.AppendFields(fields[:0])
		e.add(fields, ackedByAll(all, cursor.ID()))
	}
	return e
}

// exactExtent returns the extent of a stream that keeps its chunks.
func exactExtent(s *keyspace.StreamValue) extent {
	e := maxExtent(s)
	e.Bytes = s.EntryBytes()
	return e
}

func ackedByAll(all []*groups.Group, id streams.ID) bool {
	return len(all) > 0 && !slices.ContainsFunc(all, func(g *groups.Group) bool {
		_, pending := g.Get(id)
		return pending || g.LastID().Less(id) && !g.Rules().Done(id)
	})
}

// fileExtent returns the extent of a stream in a file, and its bytes if RESTORE writes it.
func fileExtent(s *rdb.Stream) (e extent, restored int64) {
	var all []*groups.Group
	for _, from := range s.Groups {
		g := groups.New(from.LastID, 0)
		for _, p := range slices.Concat(from.Pending, from.Released) {
			g.Put(groups.Pending{ID: p.ID, Owner: groups.NoOwner})
		}
		all = append(all, g)
	}
	chunk := streams.New()
	s.EachEntry(func(entry rdb.Entry) {
		if entry.First {
			restored += chunk.EntryBytes()
			chunk = streams.New()
		}
		chunk.Append(entry.ID, entry.Fields, streams.Limits{})
		e.add(entry.Fields, ackedByAll(all, entry.ID))
	})
	return e, restored + chunk.EntryBytes()
}

// narrow lowers the bound of an extent to the size of a key on the node, if the user may read it.
func (l *Loader) narrow(e extent, key string) extent {
	if info, err := l.xq().Info(key); err == nil {
		e.Bytes = min(e.Bytes, info.Bytes)
	}
	return e
}

// sizeOptions are the options of XQ.SET for the values of sizeLimits.
var sizeOptions = []string{"MAXLEN", "MAXBYTES", "REFUSE", "REFUSEBYTES"}

func sizeLimits(r *keyspace.Retention) []*int64 {
	return []*int64{&r.MaxLen, &r.MaxBytes, &r.Refuse, &r.RefuseBytes}
}

func trimsBySize(r *keyspace.Retention) bool { return r != nil && max(r.MaxLen, r.MaxBytes) >= 0 }

// fit raises the limits that would trim one of the extents. The notice is "" if there are none.
func fit(name string, r *keyspace.Retention, extents ...extent) (notice string) {
	before := *r
	for _, e := range extents {
		if e.HasAcked || !r.Acked {
			raise(&r.MaxLen, &r.Refuse, e.Entries)
			raise(&r.MaxBytes, &r.RefuseBytes, e.Bytes)
		}
	}
	var changes []string
	for i, limit := range sizeLimits(r) {
		if old := *sizeLimits(&before)[i]; old != *limit {
			changes = append(changes, fmt.Sprintf("%s from %d to %d", sizeOptions[i], old, *limit))
		}
	}
	if changes == nil {
		return ""
	}
	return fmt.Sprintf("Warning: to keep all entries of %.200q, the import raises %s. New entries may trim the oldest; see XQ.ALTER.",
		name, strings.Join(changes, ", and "))
}

// raise keeps the distance to a higher REFUSE limit, as the stream would otherwise stay full forever.
func raise(limit, refuse *int64, size int64) {
	if *limit < 0 || size <= *limit {
		return
	}
	if *refuse > *limit {
		*refuse += min(size-*limit, math.MaxInt64-*refuse)
	}
	*limit = size
}

// retentionIn returns the size limits among the valid options of an XQ.SET for a stream.
func retentionIn(options []string) *keyspace.Retention {
	r := &keyspace.Retention{MaxLen: keyspace.Unlimited, MaxBytes: keyspace.Unlimited}
	for _, option := range queueopts.Split(options) {
		token := queueopts.Describe(option[0]).Token
		r.Acked = r.Acked || token == "ACKED"
		if i := slices.Index(sizeOptions, token); i >= 0 {
			*sizeLimits(r)[i], _ = strconv.ParseInt(option[1], 10, 64)
		}
	}
	return r
}

// fitOptions is like fit for the options of an XQ.SET.
func fitOptions(name string, options []string, extents ...extent) (fitted []string, notice string) {
	r := retentionIn(options)
	notice = fit(name, r, extents...)
	fitted = slices.Clone(options)
	for _, option := range queueopts.Split(fitted) {
		if i := slices.Index(sizeOptions, queueopts.Describe(option[0]).Token); i >= 0 {
			option[1] = fmt.Sprint(*sizeLimits(r)[i])
		}
	}
	return fitted, notice
}

// retention returns the XQ.SET for a stream or a topic, and reports the limits that it raises.
func (l *Loader) retention(name string, options []string, extents ...extent) call {
	options, notice := fitOptions(name, options, extents...)
	l.notify(notice)
	set := append(call{"XQ.SET", name}, toAny(options)...)
	if commands.CheckZeroLimits(options) == nil {
		return set
	}
	l.notify(fmt.Sprintf("Warning: %.200q deletes every entry, because it has a limit of 0 without ACKED; see XQ.ALTER.", name))
	return append(set, "FORCE")
}

// fitDump is like fit for the dump of a stream. It calls measure only if the stream has a limit.
func fitDump(name string, dump []byte, measure func(*keyspace.StreamValue) extent) (fitted []byte, notice string) {
	if keyspace.DumpLevel(dump) < feature.Queues { // it has no settings
		return dump, ""
	}
	value, err := keyspace.ParseDump(dump)
	if err != nil || !trimsBySize(value.Stream().Retention()) { // the node reports an invalid dump
		return dump, ""
	}
	r := *value.Stream().Retention()
	notice = fit(name, &r, measure(value.Stream()))
	if notice == "" {
		return dump, ""
	}
	return value.WithRetention(&r), notice
}

// sizeLimitsIn returns the options of an XQ.SET with MAXLEN, MAXBYTES or a zero limit, or nil.
func sizeLimitsIn(c command) (options []string) {
	if !isStreamSettings(c) {
		return nil
	}
	for _, arg := range c.args[2:] {
		options = append(options, string(arg))
	}
	if !trimsBySize(retentionIn(options)) && commands.CheckZeroLimits(options) == nil {
		return nil
	}
	return options
}

// RaisedLimits returns the notices that LoadKeys is expected to report, for a dry run.
func RaisedLimits(ctx context.Context, parts []Part, o FileOptions, limits Limits) (notices []string, err error) {
	if o.Extras == nil {
		return nil, nil
	}
	_, err = each(parts, visitor{key: limits.eachWanted(ctx, o, func(k *rdb.FileKey, m measured) error {
		for _, c := range o.Extras.of(k) {
			options := sizeLimitsIn(c)
			if options == nil {
				continue
			}
			e, restored := fileExtent(m.stream)
			e.Bytes = restored
			if _, notice := fitOptions(string(k.Name), options, e); notice != "" {
				notices = append(notices, notice)
			}
		}
		return nil
	})})
	return notices, err
}
