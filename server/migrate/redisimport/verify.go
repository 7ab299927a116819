package redisimport

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/rdb"
)

const (
	largeSize    = 128 << 10 // a key that uses more memory is compared in pages
	keysPerBatch = 500
	batchBytes   = 1 << 20 // bytes per batch or page, small enough to hardly delay other Redis clients
	// maxCopies limits how often in a row a differing key is copied again. At the limit, the key is left until the master's writes are
	// stopped. If it reaches the limit again after that, the import fails.
	maxCopies = 3
)

// verifier compares the keys of a master with the node, and recopies those that differ.
//
// The master changes while it is read. The verifier therefore reads keys together with the master's replication offset, replays up to
// that offset, and reads the node in that state. A small key that was written meanwhile remains unverified. A large key may be written
// continuously, so each of its pages is read in a transaction, at an exact offset.
type verifier struct {
	*changes
	shard    *shard
	copies   map[dbKey]int  // recopies since the key last compared equal
	suspects map[dbKey]bool // keys that another client may have written on the node

	recopied Group
	compared atomic.Int64
}

// errScanObsolete aborts a scan when a new full scan has become necessary.
var errScanObsolete = errors.New("the scan is obsolete")

// round compares everything that is currently unverified.
func (v *verifier) round(ctx context.Context) error {
	if err := v.shard.catchUp(ctx); err != nil {
		return err
	}
	v.collectSuspects()
	if err := v.scan(ctx); err != nil && err != errScanObsolete {
		return err
	}
	return v.compareDirty(ctx)
}

func (v *verifier) compareDirty(ctx context.Context) error {
	return inBatches(v.dirty, keysPerBatch, func(database int, names []string) error { return v.compare(ctx, database, names) })
}

// collectSuspects records the keys that other clients have written on the node.
func (v *verifier) collectSuspects() {
	report := v.shard.node.others.drain()
	if report.all {
		v.markAll()
	}
	for name := range report.names {
		for database := range v.shard.node.databases {
			v.markWholeKey(dbKey{database, name})
			v.suspects[dbKey{database, name}] = true
		}
	}
}

// scan compares all keys of the master, of the node, or of both, if scanSource or scanNode requests a full scan.
func (v *verifier) scan(ctx context.Context) error {
	source, node, epoch := v.scanSource, v.scanNode, v.epoch
	v.scanSource, v.scanNode = false, false
	compare := func(database int, names []string) error {
		err := v.compare(ctx, database, names)
		if err == nil && len(v.dirty) > maxDirty/2 {
			err = v.compareDirty(ctx)
		}
		if err == nil && v.epoch != epoch {
			return errScanObsolete
		}
		return err
	}
	if source {
		if err := v.scanMaster(ctx, compare); err != nil {
			return err
		}
	}
	if node {
		return v.shard.node.scan(v.shard.master.owns, keysPerBatch, compare)
	}
	return nil
}

func (v *verifier) scanMaster(ctx context.Context, f func(database int, names []string) error) error {
	keyspace, err := infoOf(v.shard.source.do(ctx, "INFO", "keyspace"))
	if err != nil {
		return err
	}
	return v.shard.source.scan(ctx, keyspace.databases(), f)
}

// compare compares keys of one database. Keys that it can't verify yet remain dirty.
func (v *verifier) compare(ctx context.Context, database int, names []string) error {
	names = slices.DeleteFunc(names, func(name string) bool { return v.deferred(dbKey{database, name}) })
	epoch := v.epoch
	keys, err := v.inspect(ctx, database, names)
	if err != nil {
		return err
	}
	var large, batch, differing []*keyInfo
	size := int64(0)
	for i, k := range keys {
		if k.isLarge() {
			large = append(large, k)
		} else {
			batch = append(batch, k)
			size += k.size
		}
		if len(batch) > 0 && (size > batchBytes || i == len(keys)-1) {
			more, err := v.compareSmall(ctx, batch)
			if err != nil {
				return err
			}
			batch, size, differing = nil, 0, append(differing, more...)
		}
	}
	for _, k := range differing {
		if err := v.copyAgain(ctx, k.dbKey); err != nil {
			return err
		}
	}
	for _, k := range large {
		if v.epoch != epoch {
			break // a new full scan is pending, and will cover the remaining keys
		}
		if err := v.compareLarge(ctx, k.dbKey); err != nil {
			return err
		}
	}
	return nil
}

// deferred reports whether the comparison of a key must wait until the master's writes are stopped, because copying the key again has
// not helped.
func (v *verifier) deferred(k dbKey) bool {
	waits := !v.shard.fenced && v.copies[k] >= maxCopies
	if waits {
		v.markDirty(k)
	}
	return waits
}

// compareSmall compares whole keys, and returns those that differ.
func (v *verifier) compareSmall(ctx context.Context, keys []*keyInfo) (differing []*keyInfo, err error) {
	var all []*comparison
	for _, k := range keys {
		delete(v.large, k.dbKey)
		all = append(all, &comparison{keyInfo: k, page: k.wholePage()})
	}
	_, err = v.run(ctx, all, false)
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(c *comparison) bool { return v.dirty[c.dbKey] || c.epoch != v.epoch })
	if err := v.evaluate(all); err != nil {
		return nil, err
	}
	for _, c := range all {
		if c.equal {
			v.accept(c.dbKey)
		} else {
			differing = append(differing, c.keyInfo)
		}
	}
	return differing, nil
}

// compareLarge compares the unverified parts of a key, page by page.
func (v *verifier) compareLarge(ctx context.Context, k dbKey) error {
	for {
		keys, err := v.inspect(ctx, k.database, []string{k.name})
		if err != nil {
			return err
		}
		if !keys[0].isLarge() {
			v.markDirty(k)
			return nil
		}
		if v.large[k] == nil {
			v.large[k] = newDirtyParts()
		}
		more, err := v.comparePage(ctx, keys[0], v.large[k])
		if err != nil || !more {
			return err
		}
	}
}

func (v *verifier) comparePage(ctx context.Context, k *keyInfo, r *dirtyParts) (more bool, err error) {
	p, err := v.nextPage(ctx, k, r)
	if err != nil {
		return false, err
	}
	c := &comparison{keyInfo: k, page: p}
	exact, err := v.run(ctx, []*comparison{c}, true)
	if err != nil {
		return false, err
	}
	if v.large[k.dbKey] != r || !exact && v.dirty[k.dbKey] || p.obsolete(c.source[headerReads:]) {
		r.putBack()
		v.markDirty(k.dbKey)
		return false, nil
	}
	if err := v.evaluate([]*comparison{c}); err != nil {
		return false, err
	}
	switch {
	case !c.equal && !r.retried: // retry once: the read itself may have triggered an expiry
		r.retried = true
		r.putBack()
		return true, nil
	case !c.equal:
		return false, v.copyAgain(ctx, k.dbKey)
	}
	more = p.advance(c.source[headerReads:]) || len(r.members) > 0 && len(r.takenMembers) == k.pageLength()
	r.retried = false
	r.verified()
	if !more {
		v.accept(k.dbKey)
	}
	return more, nil
}

func (v *verifier) accept(k dbKey) {
	delete(v.copies, k)
	delete(v.suspects, k)
	v.compared.Add(1)
}

// comparison is one page of a key, with the replies of both servers. The first two replies are the type and the deadline.
type comparison struct {
	*keyInfo
	page         page
	source, node []any
	sourceTime   int64
	equal        bool
}

const headerReads = 2

// run reads the pages on both servers, and reports whether the master was read at an exact offset.
func (v *verifier) run(ctx context.Context, all []*comparison, atomically bool) (exact bool, err error) {
	var onSource, onNode []call
	ends := make([]int, len(all))
	for i, c := range all {
		reads := c.page.reads()
		onSource = append(append(onSource, call{"TYPE", c.name}, v.shard.deadlineRead(c.name)), reads...)
		onNode = append(append(onNode, call{"TYPE", c.name}, call{"PEXPIRETIME", c.name}), reads...)
		ends[i] = len(onSource)
	}
	source, node, err := v.shard.readBoth(ctx, all[0].database, onSource, onNode, atomically)
	if err != nil {
		return false, err
	}
	begin := 0
	for i, c := range all {
		c.source, c.node, c.sourceTime = source.replies[begin:ends[i]], node[begin:ends[i]], source.time
		begin = ends[i]
	}
	return source.exact, nil
}

// evaluate decides which pages are equal. It corrects in place what Redis does not replicate exactly, such as the read counters of
// groups.
func (v *verifier) evaluate(all []*comparison) error {
	for _, c := range all {
		fixes, err := v.evaluateOne(c)
		if err != nil {
			return fmt.Errorf("key %.200q: %w", c.name, err)
		}
		for _, fix := range fixes {
			err := v.shard.node.send(fix, func(reply any, err error) error {
				claimed, isList := reply.([]any)
				c.equal = c.equal && err == nil && (!isList || len(claimed) > 0)
				return nil
			})
			if err != nil {
				return err
			}
		}
	}
	return v.shard.node.wait()
}

func (v *verifier) evaluateOne(c *comparison) (fixes []call, err error) {
	if textOf(c.source[0]) != c.kind || textOf(c.node[0]) != c.kind && !c.isForeign() {
		return nil, nil
	}
	if c.isForeign() {
		c.equal = true
		return v.shard.leaveOut(c.dbKey, foreignKind(c.kind))
	}
	v.shard.leftOut.remove(c.dbKey)
	fixes, c.equal = c.page.compare(c.source[headerReads:], c.node[headerReads:])
	if !c.equal || c.kind == "none" {
		return nil, nil
	}
	want, exists := v.shard.deadlineOf(c.source[1], c.sourceTime)
	has, _ := c.node[1].(int64)
	if !exists || v.shard.sameDeadline(want, keyWindow.original(max(has, 0))) {
		c.equal = exists
		return fixes, nil
	}
	deadline, err := v.shard.node.postponed.key(&rdb.FileKey{Database: c.database, Name: []byte(c.name), Deadline: want})
	return append(fixes, expiry(c.name, deadline)), err
}

// errForeignWrite is returned when a client other than the import has changed a key on the node.
var errForeignWrite = errors.New("another client wrote to the node before the cutover")

// copyAgain replaces a key on the node with the master's current value. The key is then unverified.
func (v *verifier) copyAgain(ctx context.Context, k dbKey) error {
	v.collectSuspects()
	v.copies[k]++
	switch {
	case v.suspects[k]:
		return fmt.Errorf("%w: key %.200q", errForeignWrite, k.name)
	case v.shard.fenced && v.copies[k] > maxCopies:
		return fmt.Errorf("key %.200q in database %d still differs from the source after being copied %d times", k.name, k.database, maxCopies)
	}
	epoch := v.epoch
	delete(v.dirty, k)
	read, err := v.shard.read(ctx, k.database, []call{{"TYPE", k.name}, v.shard.deadlineRead(k.name), {"DUMP", k.name}}, true)
	if err != nil {
		return err
	}
	changed := !read.exact && (v.dirty[k] || v.epoch != epoch)
	v.markWholeKey(k)
	if changed || isForeign(textOf(read.replies[0])) {
		return nil
	}
	v.recopied.add([]byte(k.name))
	deadline, exists := v.shard.deadlineOf(read.replies[1], read.time)
	dump, err := redisconn.Value(read.replies[2]).Result()
	if err == redis.Nil || !exists {
		return v.delete(k)
	}
	var value rdb.FileKey
	if err == nil {
		payload, _ := dump.([]byte) // any other reply is an invalid payload
		value, err = rdb.KeyOfPayload(payload)
	}
	if err != nil {
		return fmt.Errorf("copy the key %.200q again: %w", k.name, err)
	}
	value.Database, value.Name, value.Deadline = k.database, []byte(k.name), deadline
	return v.put(&value)
}

func (v *verifier) delete(k dbKey) error {
	if err := v.shard.node.use(k.database); err != nil {
		return err
	}
	return v.shard.node.send(call{"DEL", k.name}, nil)
}

func (v *verifier) put(value *rdb.FileKey) error {
	k := dbKey{value.Database, string(value.Name)}
	if isEmpty(value) {
		v.shard.leftOut.addKey(k, emptyCollection)
		return v.dismiss(k)
	}
	a, err := v.shard.node.limits.admit(value)
	if err != nil {
		return err
	}
	if a.unsupported == "" {
		return v.shard.node.putKey(value, a.measured)
	}
	if _, err := v.shard.leaveOut(k, a.unsupported); err != nil {
		return err
	}
	return v.dismiss(k)
}

// isEmpty reports whether a value is a collection without elements. A failed command can leave one, which Redis drops when it restarts.
func isEmpty(value *rdb.FileKey) bool {
	stop := errors.New("an element")
	return value.Type() != rdb.StreamType && value.EachElement(func(rdb.Element) error { return stop }) == nil
}

// dismiss deletes a skipped key from the node, and excludes it from the comparison until it is written again.
func (v *verifier) dismiss(k dbKey) error {
	delete(v.dirty, k)
	delete(v.copies, k)
	return v.delete(k)
}
