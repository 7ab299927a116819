package export

import (
	"cmp"
	"fmt"
	"io"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/rdb"
)

// redisFile is the RDB format, which Redis loads at startup.
type redisFile struct {
	file       *rdb.FileWriter
	version    rdb.Version
	now        int64
	anyVersion bool
	allJobs    bool
	*Report
}

func newRedisFile(to io.Writer, o Options, now int64, r *Report) *redisFile {
	file := rdb.NewFileWriter(to, o.For)
	if o.sinceValkey91 {
		file.ForValkey91()
	}
	return &redisFile{file: file, version: o.For, now: now, anyVersion: o.anyVersion, allJobs: o.AllJobs, Report: r}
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
	fields, jobs := f.checkFields(), f.checkJobs()
	if fields != nil && jobs != nil {
		return fmt.Errorf("%w. Also, %w", fields, jobs)
	}
	if err := cmp.Or(fields, jobs); err != nil {
		return err
	}
	return f.file.Close()
}

// checkFields returns an error if the file could crash the server that loads it.
//
// No encoding suits all servers. A text of 16,378 bytes has only one header, and the older servers
// require 0xff as the third byte after the text. For the newer ones, that byte ends the listpack.
func (f *redisFile) checkFields() error {
	if !f.anyVersion || f.Losses[lostIn88] == 0 {
		return nil
	}
	return fmt.Errorf("the encoding of some field sizes changed in Redis 8.8 and Valkey 9.1, and the wrong one crashes the server "+
		"(stream fields of such a size: %d): specify the server's exact version, "+
		"such as --for 7.4, --for 8.8, --for valkey-9.0 or --for valkey-9.1", f.Losses[lostIn88])
}

// checkJobs returns an error if the file lacks jobs, unless the user has accepted that.
func (f *redisFile) checkJobs() error {
	scheduled, waiting := f.Losses[lostScheduled], f.Losses[lostWaiting]
	if !f.allJobs || scheduled+waiting == 0 {
		return nil
	}
	return fmt.Errorf("an RDB file cannot hold delayed or recurring jobs (%d), or workflow steps that wait (%d): "+
		"let them run first, export to a .jsonl file, or use --leave-out to export without these jobs", scheduled, waiting)
}
