package export

import (
	"fmt"
	"io"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/rdb"
)

// redisFile is the RDB format, which Redis loads at startup.
type redisFile struct {
	file      *rdb.FileWriter
	version   rdb.Version
	now       int64
	anyValkey bool
	*Report
}

func newRedisFile(to io.Writer, o Options, now int64, r *Report) *redisFile {
	file := rdb.NewFileWriter(to, o.For)
	if o.sinceValkey91 {
		file.ForValkey91()
	}
	return &redisFile{file: file, version: o.For, now: now, anyValkey: o.anyValkey, Report: r}
}

func (f *redisFile) library(_, source string) {
	if f.version < rdb.For70 {
		f.Losses[lostLibraries]++
		return
	}
	f.file.Library(source)
	f.Libraries++
}

func (f *redisFile) key(database int, k *keyspace.Key) error {
	if s, err := k.Stream(); err == nil {
		plain := f.withoutQueues(s, settings{})
		f.Losses[lostWaiting] += s.Workflows().Len()
		f.loseSettings(database, k.Name(), plain, settingsOf(s, f.now))
		return f.file.Stream(database, []byte(k.Name()), k.Deadline(), f.stream(plain), f.entriesOfStream(s).all)
	}
	if h, err := k.Hash(); err == nil && h.FirstDeadline() != 0 && f.version < rdb.For74 {
		f.Losses[lostFieldDeadlines]++
	}
	return f.file.Key(database, []byte(k.Name()), k.Deadline(), commands.PayloadForRedis(k, f.now, f.version >= rdb.For74))
}

func (f *redisFile) topic(t *flatTopic) error {
	f.placeGroups(t, settings{})
	f.loseSettings(t.Database, t.Name, t, settingsIn(t.Config))
	return f.file.Stream(t.Database, []byte(t.Name), 0, f.stream(t), f.entriesOfTopic(t).all)
}

func (f *redisFile) close() error {
	f.Losses[lostIn88] = f.file.UnreadableIn88()
	if n := f.Losses[lostIn88]; n > 0 && f.anyValkey {
		return fmt.Errorf("%d stream fields have a size whose encoding changed in Valkey 9.1, and the wrong one crashes the server: "+
			"specify its version, such as --for valkey-9.0 or --for valkey-9.1", n)
	}
	return f.file.Close()
}
