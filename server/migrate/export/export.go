package export

import (
	"fmt"
	"io"
	"iter"

	"github.com/millrace-io/millrace/glob"
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/idmp"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/scheduled"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/rdb"
	"github.com/millrace-io/millrace/server/backup/merged"
	"github.com/millrace-io/millrace/streams"
)

// Options select the contents and the format of an export.
type Options struct {
	Match  string // key pattern, as in KEYS
	NoKeys bool   // export only the function libraries
	// For is the RDB version to write. 0 selects JSON lines instead.
	For rdb.Version
	// AllJobs makes the export fail if the format cannot hold a scheduled or waiting job.
	AllJobs bool

	// Redis 8.8 and Valkey 9.1 changed the encoding of a few field sizes. A server crashes when it
	// reads the other encoding, whatever the RDB version of the file.
	anyVersion    bool // the server may use either encoding, so such fields are an error
	sinceValkey91 bool // they get the new encoding
}

// Report counts what was exported, and what the format could not represent.
type Report struct {
	Keys, Libraries int
	Losses          [losses]int
	queues          []string // the first maxNamedQueues of Losses[lostQueues]
}

// Loss is a category of data that some formats can't represent.
type Loss int

const (
	lostLibraries Loss = iota
	lostFieldDeadlines
	lostCounters
	lostActiveTimes
	lostQueueSettings
	lostQueues
	lostScheduled
	lostWaiting
	lostProducers
	lostRelease
	lostUsers
	lostPauses
	lostRecords
	lostLookahead
	lostParked
	lostDeletedKeys
	lostSharding
	lostDeadLetterNames
	lostDeliveries
	lostDelays
	lostShardProducers
	lostScheduleNames
	lostModes
	lostIn88
	losses // number of categories
)

// String describes the category.
func (l Loss) String() string {
	return [losses]string{
		lostLibraries:       "function libraries",
		lostFieldDeadlines:  "hashes that lose their field expiration times",
		lostCounters:        "streams that lose their entries-added and entries-read counters",
		lostActiveTimes:     "consumers that lose their last delivery time",
		lostQueueSettings:   "streams that lose their XQ.SET settings",
		lostQueues:          "work queues, which become plain consumer groups without retries, ordering or dead letters",
		lostPauses:          "paused consumer groups, which resume",
		lostRecords:         "work queues that lose their job history, results, errors and progress",
		lostLookahead:       "entries delivered out of order, acknowledged or not, that a consumer group will deliver again",
		lostParked:          "parked jobs, which become ordinary pending entries",
		lostDeletedKeys:     "replaced entries whose key was deleted by XDEL or a trim, and would otherwise get a value again",
		lostScheduled:       "scheduled entries",
		lostWaiting:         "jobs that wait for other jobs, and will never run",
		lostProducers:       "streams that lose idempotent producer IDs",
		lostRelease:         fmt.Sprintf("pending entries without a consumer, assigned to consumer %q", releasedTo),
		lostModes:           "unsharded databases, whose mode must be set again before an import",
		lostIn88:            "stream fields that are intact for older servers, but crash Redis 8.8 (export with --for 8.8) and Valkey 9.1 (--for valkey-9.1)",
		lostUsers:           "users",
		lostSharding:        "topics, which become plain streams",
		lostDeadLetterNames: "work queues of topics whose dead-letter stream becomes {name}.dead, because it needs the same hash slot",
		lostDeliveries:      "entries of topics, acknowledged or not, that a consumer group will deliver again",
		lostDelays:          "jobs that lose their BACKOFF or DELAY, and can be delivered at once",
		lostShardProducers:  "idempotent IDs of topics that exceed IDMP-MAXSIZE or occur in several shards",
		lostScheduleNames:   "scheduled entries of topics that get a suffix such as #2, because shards share their name",
	}[l]
}

// Lost returns one line for each category with losses. Indented lines name the work queues.
func (r *Report) Lost() (lines []string) {
	for loss, n := range r.Losses {
		if n > 0 {
			lines = append(lines, fmt.Sprintf("%v: %d", Loss(loss), n))
		}
		if Loss(loss) == lostQueues {
			lines = append(lines, r.queueLines()...)
		}
	}
	return lines
}

// format writes one file format. It counts the function libraries that it writes, and everything that it omits.
type format interface {
	library(name, source string)
	key(database int, k *keyspace.Key) error
	topic(t *flatTopic) error
	close() error
}

// stream is a plainStream or a flatTopic, without its entries.
type stream interface {
	EntriesAdded() uint64
	LastID() streams.ID
	MaxDeletedID() streams.ID
	EachGroup(func(name string, g *groups.Group) bool)
	Producers() *idmp.Producers
	Scheduled() *scheduled.Entries
}

// Writer writes an export, partition by partition. After an error the file is unusable.
type Writer struct {
	Report
	options Options
	now     int64
	format  format
	begun   bool
	topics  merged.Collector
}

// NewWriter starts an export. now is in Unix ms.
func NewWriter(to io.Writer, o Options, now int64) *Writer {
	w := &Writer{options: o, now: now}
	if o.For == 0 {
		w.format = newLines(to, now, &w.Report)
	} else {
		w.format = newRedisFile(to, o, now, &w.Report)
	}
	return w
}

// Partition writes the keys of a partition. Topics are written by Close, so their cold entries must stay readable until then.
func (w *Writer) Partition(state *keyspace.View) (err error) {
	defer streams.Catch(&err)
	if !w.begun { // write the function libraries only once: every partition that owns slots has all of them
		state.Libraries().Each(func(name, source string) {
			w.begun = true
			w.format.library(name, source)
		})
	}
	w.Losses[lostUsers] += state.Users()
	w.Losses[lostModes] = max(w.Losses[lostModes], len(state.Sharding().Unsharded()))
	for i := 0; i < state.Databases() && err == nil && !w.options.NoKeys; i++ {
		state.DB(i).Each(func(k *keyspace.Key) bool {
			if glob.Match(w.options.Match, topic.NameOf(k.Name())) && !w.isExpired(k) {
				err = w.key(state.DB(i), k)
			}
			return err == nil
		})
	}
	return err
}

func (w *Writer) key(db *keyspace.DB, k *keyspace.Key) error {
	if w.topics.Add(db, k, w.now) {
		return nil
	}
	w.Keys++
	if s, err := k.Stream(); err == nil {
		w.loseJobState(s)
	}
	return w.format.key(db.Index(), k)
}

// isExpired reports whether a key has expired, or all of its hash fields have.
func (w *Writer) isExpired(k *keyspace.Key) bool {
	h, err := k.Hash()
	return k.Expired(w.now) || err == nil && h.Len(w.now) == 0
}

// Close finishes the export and its Report. It does not close the underlying writer. After an error,
// the file lacks its end marker, so no server loads it.
func (w *Writer) Close() (err error) {
	defer streams.Catch(&err)
	for _, t := range w.topics.Topics() {
		if err := w.format.topic(w.flatten(t)); err != nil {
			return err
		}
		w.Keys++
	}
	return w.format.close()
}

func entriesOf(s *keyspace.StreamValue) iter.Seq2[streams.ID, [][]byte] {
	return func(yield func(streams.ID, [][]byte) bool) {
		var fields [][]byte
		for cur := s.Range(streams.ID{}, streams.MaxID); cur.Next(); {
			fields = cur.AppendFields(fields[:0])
			if !yield(cur.ID(), fields) {
				return
			}
		}
	}
}
