package redisimport

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/rdb"
)

// page is a part of a key that is compared between the Redis master and the node, with both at the same replication offset.
type page interface {
	// reads returns the commands that read the page. They run on both servers.
	reads() []call
	// compare reports whether the replies of the two servers are equal, assuming that the returned fixes are run on the node.
	compare(source, node []any) (fixes []call, equal bool)
	// obsolete reports whether the key has changed so that the reads no longer cover the page.
	obsolete(source []any) bool
	// advance records that the page is verified, and reports whether further pages follow.
	advance(source []any) (more bool)
}

// wholePage returns a page that compares a small key all at once.
func (k *keyInfo) wholePage() page {
	switch {
	case k.kind == "stream":
		return newStreamPage(k, newDirtyParts(), math.MaxInt32)
	case k.kind == "none" || k.isForeign():
		return plainPage(nil)
	}
	return dumpPage{plainPage{{"DUMP", k.name}}}
}

// nextPage returns the next unverified part of a large key.
func (v *verifier) nextPage(ctx context.Context, k *keyInfo, r *dirtyParts) (page, error) {
	switch k.kind {
	case "stream":
		return newStreamPage(k, r, k.pageLength()), nil
	case "list":
		return newListPage(k, r), nil
	case "string":
		return newStringPage(k, r), nil
	}
	return v.newMemberPage(ctx, k, r)
}

// plainPage is a list of reads whose replies must be identical on both servers.
type plainPage []call

func (p plainPage) reads() []call                             { return p }
func (p plainPage) compare(source, node []any) ([]call, bool) { return nil, sameReply(source, node) }
func (p plainPage) obsolete([]any) bool                       { return false }
func (p plainPage) advance([]any) bool                        { return false }

// sameReply reports whether two replies are equal. An error equals nothing.
func sameReply(a, b any) bool {
	switch a := a.(type) {
	case encodedEntries:
		b, is := b.(encodedEntries)
		return is && bytes.Equal(a, b)
	case []any:
		b, is := b.([]any)
		return is && slices.EqualFunc(a, b, sameReply)
	case nil, int64, string:
		return a == b
	}
	return false
}

// textOf returns a string reply, or "" for any other type.
func textOf(reply any) string {
	text, _ := reply.(string)
	return text
}

// listOf returns the elements of an array reply, or nil for any other type.
func listOf(reply any) []any {
	elements, _ := reply.([]any)
	return elements
}

// dumpPage compares a whole key that is not a stream.
type dumpPage struct{ plainPage }

func (dumpPage) compare(source, node []any) ([]call, bool) {
	const footer = 10 // the version and the checksum
	a, _ := source[0].([]byte)
	b, _ := node[0].([]byte)
	if len(a) > footer && len(b) > footer && bytes.Equal(a[:len(a)-footer], b[:len(b)-footer]) {
		return nil, true
	}
	want, err := canonical(a)
	has, failed := canonical(b)
	return nil, err == nil && failed == nil && slices.Equal(want, has)
}

// canonical returns the elements of a payload in a form that does not depend on its encoding.
func canonical(payload []byte) (elements []string, err error) {
	k, err := rdb.KeyOfPayload(payload)
	if err != nil {
		return nil, err
	}
	var text []byte
	err = k.EachElement(func(e rdb.Element) error {
		switch k.Type() {
		case rdb.String:
			text = append(text, e.Value...)
		case rdb.Hash:
			elements = append(elements, fmt.Sprintf("%d %d %s%s", fieldWindow.original(e.Deadline), len(e.Name), e.Name, e.Value))
		case rdb.SortedSet:
			elements = append(elements, scoreText(e.Score)+" "+string(e.Name))
		default:
			elements = append(elements, string(e.Name))
		}
		return nil
	})
	if k.Type() == rdb.String {
		return []string{withoutEstimate(text)}, err
	}
	if k.Type() != rdb.List {
		slices.Sort(elements)
	}
	return elements, err
}

// scoreText formats a score. Redis keeps the sign of zero in only one of its encodings.
func scoreText(score float64) string {
	if score == 0 {
		return "0"
	}
	return strconv.FormatFloat(score, 'g', -1, 64)
}

// withoutEstimate clears the bytes in which a HyperLogLog caches its last estimate.
func withoutEstimate(text []byte) string {
	const estimate, header = 8, 16
	if len(text) >= header && bytes.HasPrefix(text, []byte("HYLL")) {
		clear(text[estimate:header])
	}
	return string(text)
}

// stringPage compares the changed blocks of a string, and the bytes after its verified prefix.
type stringPage struct {
	plainPage
	dirty *dirtyParts
}

func newStringPage(k *keyInfo, r *dirtyParts) page {
	p := stringPage{plainPage{{"STRLEN", k.name}, {"GETRANGE", k.name, r.offset, r.offset + batchBytes - 1}}, r}
	for _, member := range r.takeMembers(k.pageLength()) {
		block, _ := strconv.ParseInt(member, 10, 64) // addBlocks has formatted it
		p.plainPage = append(p.plainPage, call{"GETRANGE", k.name, block * stringBlock, (block+1)*stringBlock - 1})
	}
	return p
}

func (p stringPage) advance(source []any) bool {
	length, _ := source[0].(int64)
	p.dirty.offset = min(p.dirty.offset+batchBytes, length)
	return p.dirty.offset < length
}

// listPage compares part of a list: at each end, the unverified elements that are farthest from that end.
type listPage struct {
	plainPage
	dirty      *dirtyParts
	head, tail span
}

// span is a range of positions, counted from one end of a list.
type span struct{ from, to int64 }

// spanFor returns the positions to compare next at one end of a list: those of the unverified elements farthest from that end, plus a
// margin for elements that are pushed before the read.
func spanFor(unverified, length int64) span {
	if unverified == 0 {
		return span{0, 1}
	}
	return span{max(unverified-length/2, 0), unverified + min(length/2, 100+unverified)}
}

func newListPage(k *keyInfo, r *dirtyParts) page {
	r.head, r.tail = min(r.head, k.length), min(r.tail, k.length)
	head, tail := spanFor(r.head, int64(k.pageLength())), spanFor(r.tail, int64(k.pageLength()))
	reads := plainPage{{"LLEN", k.name}, {"LRANGE", k.name, head.from, head.to - 1}, {"LRANGE", k.name, -tail.to, -tail.from - 1}}
	return listPage{reads, r, head, tail}
}

func (p listPage) advance([]any) (more bool) {
	if p.dirty.head <= p.head.to {
		p.dirty.head = p.head.from
		more = p.head.from > 0
	}
	if p.dirty.tail <= p.tail.to {
		p.dirty.tail = p.tail.from
		more = more || p.tail.from > 0
	}
	return more
}

// memberPage compares the length and some members of a hash, a set or a sorted set.
type memberPage struct {
	plainPage
	kind   string
	dirty  *dirtyParts
	cursor string // scan cursor after this page
}

func (v *verifier) newMemberPage(ctx context.Context, k *keyInfo, r *dirtyParts) (page, error) {
	p := memberPage{plainPage: plainPage{{lengthCommand(k.kind), k.name}}, kind: k.kind, dirty: r}
	members := slices.Clone(r.takeMembers(k.pageLength()))
	if r.cursor != "" {
		scanned, err := v.scanMembers(ctx, k, &p)
		if err != nil {
			return nil, err
		}
		members = append(members, scanned...)
	}
	switch {
	case k.kind == "zset":
		p.plainPage = append(p.plainPage, call{"ZRANGE", k.name, 0, 0}, call{"ZRANGE", k.name, -1, -1})
		p.addEach("ZSCORE", k.name, members)
	case k.kind == "set":
		p.addEach("SISMEMBER", k.name, members)
	case len(members) > 0:
		p.plainPage = append(p.plainPage, append(call{"HMGET", k.name}, toAny(members)...))
		if v.shard.hasFieldDeadlines {
			p.plainPage = append(p.plainPage, fieldDeadlines(k.name, members))
		}
	}
	return p, nil
}

func (p *memberPage) addEach(command, name string, members []string) {
	for _, member := range members {
		p.plainPage = append(p.plainPage, call{command, name, member})
	}
}

// scanMembers scans the next members on the master, and sets the page's cursor.
func (v *verifier) scanMembers(ctx context.Context, k *keyInfo, p *memberPage) (members []string, err error) {
	scan := map[string]string{"hash": "HSCAN", "set": "SSCAN", "zset": "ZSCAN"}[k.kind]
	replies, err := v.shard.source.batch(ctx, k.database, []call{{scan, k.name, p.dirty.cursor, "COUNT", k.pageLength()}})
	if err != nil {
		return nil, err
	}
	if hasCode(replies[0], errcode.WrongType) { // the key was replaced; its comparison restarts when that command is replayed
		p.cursor = p.dirty.cursor
		return nil, nil
	}
	if err := checkReplies(replies); err != nil {
		return nil, err
	}
	cursor, found, err := scanResult(replies[0])
	if cursor != "0" {
		p.cursor = cursor
	}
	if k.kind == "set" {
		return found, err
	}
	for pair := range slices.Chunk(found, 2) {
		members = append(members, pair[0])
	}
	return members, err
}

func (p memberPage) compare(source, node []any) ([]call, bool) {
	for i, read := range p.plainPage {
		want, has := source[i], node[i]
		switch read[0] {
		case "ZSCORE":
			want, has = canonicalScore(want), canonicalScore(has)
		case "HPEXPIRETIME":
			want, has = originalFieldDeadlines(want), originalFieldDeadlines(has)
		}
		if !sameReply(want, has) {
			return nil, false
		}
	}
	return nil, true
}

// canonicalScore reformats a score: Redis before 7.2 prints 0.1 as 0.10000000000000001.
func canonicalScore(reply any) any {
	if score, err := strconv.ParseFloat(textOf(reply), 64); err == nil {
		return scoreText(score)
	}
	return reply
}

func originalFieldDeadlines(reply any) any {
	for i, element := range listOf(reply) {
		if deadline, is := element.(int64); is {
			listOf(reply)[i] = fieldWindow.original(deadline)
		}
	}
	return reply
}

func (p memberPage) advance([]any) bool {
	p.dirty.cursor = p.cursor
	return p.cursor != ""
}
