package commands

import (
	"math"
	"time"

	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// readOptions are the arguments of XREAD and XREADGROUP.
type readOptions struct {
	grouped         bool   // GROUP was given
	group, consumer []byte // may be empty names
	noAck           bool
	claim           bool     // CLAIM was given: idle pending entries come first
	minIdle         int64    // the min-idle-time of CLAIM, in ms
	limit           int64    // entries per stream, or unlimited
	maxCount        int64    // entries across all streams, or unlimited
	maxSize         int64    // approximate size of the reply in bytes, or unlimited
	types           [][]byte // nil without TYPES
	block           bool
	timeout         time.Duration // 0 means no timeout
	// ids[i] is the position from which to read the stream keys[i].
	keys, ids [][]byte
	// firstID is the index of ids[0] among the arguments.
	firstID int
}

// bounded reports whether MAXCOUNT or MAXSIZE limits the reply across all streams.
func (o *readOptions) bounded() bool { return o.maxCount != unlimited || o.maxSize != unlimited }

// rangeAfter returns the range by which the size of an XREAD from one stream is estimated. It is empty
// if MAXSIZE keeps the reply within maxColdReply.
func (o *readOptions) rangeAfter(id streams.ID) rangeOptions {
	start, more := id.Next()
	if !more || o.maxSize != unlimited && o.maxSize < maxColdReply {
		return rangeOptions{}
	}
	r := rangeOptions{start: start, end: streams.MaxID, limit: o.limit}
	if r.limit == unlimited {
		r.limit = o.maxCount
	}
	return r
}

// parse parses the arguments of XREAD, or of XREADGROUP if grouped is set. It does not validate the IDs because, as in Redis, key
// errors take precedence over ID errors. It fills in o instead of returning it, because the copy would cost 4% of an XREADGROUP that
// finds no entry.
func (o *readOptions) parse(args [][]byte, grouped bool) (err error) {
	o.limit, o.maxCount, o.maxSize = unlimited, unlimited, unlimited
	for i := 1; i < len(args); i++ {
		more := len(args) - 1 - i
		switch {
		case more > 0 && EqualFold(args[i], "block"):
			i++
			if err := o.parseBlock(args[i]); err != nil {
				return err
			}
		case more > 0 && EqualFold(args[i], "count"):
			i++
			if err := o.parseCount(args[i]); err != nil {
				return err
			}
		case more > 0 && EqualFold(args[i], "claim"):
			if !grouped {
				return errClaimInRead
			}
			i++
			if err := o.parseClaim(args[i]); err != nil {
				return err
			}
		case more > 0 && EqualFold(args[i], "maxcount"):
			i++
			if o.maxCount, err = parsePositive(args[i], errMaxCount); err != nil {
				return err
			}
		case more > 0 && EqualFold(args[i], "maxsize"):
			i++
			if o.maxSize, err = parsePositive(args[i], errMaxSize); err != nil {
				return err
			}
		case more > 1 && EqualFold(args[i], "group"):
			if !grouped {
				return errGroupInRead
			}
			o.grouped, o.group, o.consumer = true, args[i+1], args[i+2]
			i += 2
		case EqualFold(args[i], "noack"):
			if !grouped {
				return errNoAckInRead
			}
			o.noAck = true
		case more > 0 && EqualFold(args[i], "streams"):
			return o.parseStreams(args, i+1, grouped)
		case grouped && EqualFold(args[i], "types"):
			o.types = typesAfter(args, i)
			if o.types == nil {
				return errTypesCount
			}
			i += 1 + len(o.types)
		default:
			return ErrSyntax
		}
	}
	return ErrSyntax
}

func (o *readOptions) parseCount(b []byte) (err error) {
	o.limit, err = ParseInteger(b)
	if o.limit <= 0 {
		o.limit = unlimited
	}
	return err
}

func (o *readOptions) parseClaim(b []byte) error {
	n, ok := ParseInt(b)
	switch {
	case !ok:
		return errReadMinIdle
	case n < 0:
		return errReadMinIdleSign
	}
	o.claim, o.minIdle = true, n
	return nil
}

// parsePositive parses a positive integer. It returns notPositive for any other integer.
func parsePositive(b []byte, notPositive error) (int64, error) {
	n, err := ParseInteger(b)
	if err == nil && n <= 0 {
		err = notPositive
	}
	return n, err
}

func (o *readOptions) parseBlock(b []byte) (err error) {
	o.timeout, err = ParseTimeout(b, maxTimeout)
	o.block = err == nil
	return err
}

// maxTimeout is the longest timeout in ms. Redis requires the current time plus the timeout to fit in an int64. Millrace substitutes a
// fixed time in the year 2109 for the current time, so that the check does not depend on the clock.
const maxTimeout = math.MaxInt64 - 1<<42

func (o *readOptions) parseStreams(args [][]byte, first int, grouped bool) error {
	n := len(args) - first
	switch {
	case n%2 != 0 && grouped:
		return errUnbalancedGroup
	case n%2 != 0:
		return errUnbalancedRead
	case grouped && !o.grouped:
		return errNoGroupOption
	case o.maxCount != unlimited && o.maxCount < o.limit:
		return errMaxCountBelowCount
	}
	o.firstID = first + n/2
	o.keys, o.ids = args[first:o.firstID], args[o.firstID:]
	return nil
}

// findReadKeys finds the keys of XREAD and XREADGROUP. It skips each option with its
// values, as a group or a consumer may be named STREAMS. It returns nil for invalid
// arguments.
func findReadKeys(args [][]byte) []int {
	i := 1
	for ; i < len(args); i++ {
		switch {
		case EqualFold(args[i], "block"), takesNumber(args[i]):
			i++
		case EqualFold(args[i], "group"):
			i += 2
		case EqualFold(args[i], "noack"):
		case EqualFold(args[i], "streams"):
			return firstHalf(i+1, len(args))
		case EqualFold(args[i], "types") && typesAfter(args, i) != nil:
			i += 1 + len(typesAfter(args, i))
		default:
			return nil
		}
	}
	return nil
}

func firstHalf(from, to int) []int {
	n := to - from
	if n <= 0 || n%2 != 0 {
		return nil
	}
	keys := make([]int, n/2)
	for i := range keys {
		keys[i] = from + i
	}
	return keys
}

// mayBlock reports whether an XREAD or XREADGROUP has the option BLOCK.
func mayBlock(args [][]byte) bool { return findReadOption(args, "block") > 0 }

// findReadOption returns the index of an option of XREAD or XREADGROUP that has a value, or 0.
func findReadOption(args [][]byte, name string) int {
	for i := 1; i+1 < len(args); i++ {
		switch {
		case EqualFold(args[i], name):
			return i
		case EqualFold(args[i], "group"):
			i += 2
		case EqualFold(args[i], "streams"):
			return 0
		case takesNumber(args[i]):
			i++
		case EqualFold(args[i], "types"):
			i += 1 + len(typesAfter(args, i))
		}
	}
	return 0
}

// takesNumber reports whether a word is an option with one value, other than BLOCK.
func takesNumber(b []byte) bool {
	return EqualFold(b, "count") || EqualFold(b, "claim") || EqualFold(b, "maxcount") || EqualFold(b, "maxsize")
}

// readBudget tracks the remaining MAXCOUNT and MAXSIZE of a reply, across all of its streams. MAXSIZE is a soft limit: the first entry
// may have any size, and the last one may exceed the limit. The size excludes the reply's outermost header. It depends on the
// protocol, so the log entry records the protocol of the request.
type readBudget struct {
	count int64 // number of entries that may follow, or unlimited
	size  int64 // bytes, or unlimited
	cold  int   // the bytes of cold entries at which the reply ends
	start int   // where the counted bytes begin in Call.Out; Call.omittedBytes is added to their number
	given bool  // the reply has an entry
}

// none reports whether the reply has no limits.
func (b *readBudget) none() bool { return b == nil || b.count == unlimited && b.size == unlimited }

// stream reports whether another stream may be added. Its name and an entry must fit, so that the reply never lists a stream without
// any of its entries.
func (b *readBudget) stream(c *Call, key []byte, limit int64) bool {
	return b.fits(c, streamHeader(key, limit, c.Proto))
}

// streamHeader returns the number of reply bytes that precede the entries of a stream with at most limit entries.
func streamHeader(key []byte, limit int64, proto wire.Proto) int {
	n := bulkSize(len(key)) + headerSize(limit)
	if proto == wire.RESP2 {
		n += len("*2\r\n")
	}
	return n
}

// entry reports whether another entry may follow, and counts it.
func (b *readBudget) entry(c *Call) bool {
	if !b.fits(c, 0) {
		return false
	}
	if b.count > 0 {
		b.count--
	}
	b.given = true
	return true
}

func (b *readBudget) fits(c *Call, more int) bool {
	return b.count != 0 && c.packs.replyBytes < b.cold && (b.size == unlimited || !b.given || int64(len(c.Out)+c.omittedBytes-b.start+more) < b.size)
}
