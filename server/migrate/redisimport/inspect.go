package redisimport

import "context"

// keyInfo is the metadata of a key on the master, read before the comparison.
type keyInfo struct {
	dbKey
	epoch  int
	kind   string // the reply to TYPE
	size   int64  // approximate memory usage
	length int64  // set only for large keys
	groups []string
}

// lengthCommand returns the command that counts the elements of a type, or "" for a type that Millrace does not support.
func lengthCommand(kind string) string {
	switch kind {
	case "string":
		return "STRLEN"
	case "list":
		return "LLEN"
	case "hash":
		return "HLEN"
	case "set":
		return "SCARD"
	case "zset":
		return "ZCARD"
	case "stream":
		return "XLEN"
	}
	return ""
}

func isForeign(kind string) bool { return kind != "none" && lengthCommand(kind) == "" }

func (k *keyInfo) isForeign() bool { return isForeign(k.kind) }
func (k *keyInfo) isLarge() bool   { return k.size >= largeSize && lengthCommand(k.kind) != "" }

// foreignKind returns the description of a type that Millrace does not support, in the same words as rdb.FileKey.Foreign.
func foreignKind(kind string) string {
	if kind == "array" {
		return "arrays"
	}
	return "values of the module " + kind
}

// pageLength returns how many elements of a large key are compared per page.
func (k *keyInfo) pageLength() int {
	return int(min(max(batchBytes*k.length/k.size, 2), 4000))
}

// inspect reads the type and size of keys from the master. It first removes the keys from the set of changed keys, so that any later
// write is detected.
func (v *verifier) inspect(ctx context.Context, database int, names []string) ([]*keyInfo, error) {
	if err := v.shard.catchUp(ctx); err != nil || len(names) == 0 {
		return nil, err
	}
	var reads []call
	for _, name := range names {
		delete(v.dirty, dbKey{database, name})
		reads = append(reads, call{"TYPE", name}, call{"MEMORY", "USAGE", name})
	}
	epoch := v.epoch
	replies, err := v.shard.source.batch(ctx, database, reads)
	if err != nil {
		return nil, err
	}
	keys := make([]*keyInfo, len(names))
	for i, name := range names {
		if err := checkReplies(replies[2*i : 2*i+1]); err != nil {
			return nil, err
		}
		keys[i] = &keyInfo{dbKey: dbKey{database, name}, epoch: epoch, kind: textOf(replies[2*i])}
		v.recordType(keys[i].dbKey, keys[i].kind)
		keys[i].size, _ = replies[2*i+1].(int64) // 0 if unknown, as before Redis 4
	}
	return keys, v.inspectFurther(ctx, keys)
}

// inspectFurther reads the lengths of keys that may be large, and the groups of streams.
func (v *verifier) inspectFurther(ctx context.Context, keys []*keyInfo) error {
	var reads []call
	var handlers []func(reply any)
	for _, k := range keys {
		if name := lengthCommand(k.kind); name != "" && (k.size == 0 || k.isLarge()) {
			reads, handlers = append(reads, call{name, k.name}), append(handlers, k.setLength)
		}
		if k.kind == "stream" {
			reads = append(reads, call{"XINFO", "GROUPS", k.name})
			handlers = append(handlers, func(reply any) { k.groups = namesOf(reply) })
		}
	}
	if len(reads) == 0 {
		return nil
	}
	replies, err := v.shard.source.batch(ctx, keys[0].database, reads)
	for i, reply := range replies {
		handlers[i](reply)
	}
	return err
}

func (k *keyInfo) setLength(reply any) {
	const assumedElement = 256 // bytes
	k.length, _ = reply.(int64)
	switch {
	case k.size > 0:
	case k.kind == "string":
		k.size = k.length
	default:
		k.size = k.length * assumedElement
	}
}
