package sim

import (
	"bytes"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/rdb"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/migrate/export"
)

// jobExport is an RDB file, with the jobs and the commands up to its time.
type jobExport struct {
	file  []byte
	lost  string
	queue bool
	jobs  []job
	log   []string
}

func (q *jobQueue) export() {
	backup, err := q.w.backupFile(0)
	q.require(err == nil, "backup: %v", err)
	var file bytes.Buffer
	report, _, err := offline.Export(strings.NewReader(backup), &file, export.Options{Match: "*", For: rdb.For70})
	q.require(err == nil, "export: %v", err)
	q.checkDeadLetters()
	e := jobExport{file: file.Bytes(), lost: strings.Join(report.Lost(), "; "), queue: q.rules.queue}
	e.log = append(slices.Clone(q.log), "exported to Redis: "+e.lost)
	for _, j := range q.jobs {
		e.jobs = append(e.jobs, *j)
	}
	q.exports = append(q.exports, e)
}

// checkExports loads each export into a Redis. It must run outside the bubble.
func (q *jobQueue) checkExports(t *testing.T) {
	for _, e := range q.exports {
		t.Run("export", func(t *testing.T) {
			dir := t.TempDir()
			must.OK(t, os.WriteFile(filepath.Join(dir, "dump.rdb"), e.file, 0o600))
			socket, err := net.Dial("tcp", redistest.Serve(t, redistest.Program(t), "--dir", dir))
			must.OK(t, err)
			defer socket.Close()
			redis := &jobClient{conn: &conn{Conn: resptest.NewConn(socket)}, log: e.log}
			if found := redis.catch(func() { e.check(redis) }); found != nil {
				t.Errorf("-seed %d\n%s", q.w.seed, strings.Join(found, "\n"))
			}
		})
	}
}

func (e *jobExport) check(redis *jobClient) {
	claimed := listOf(listOf(redis.do("XAUTOCLAIM jobs g heir 0 0 COUNT 100000"))[1])
	for _, row := range listOf(redis.do("XPENDING jobs g - + 100000")) {
		redis.require(listOf(row)[3].(int64) > 0, "the delivery count has overflowed: %v", row)
	}
	read := e.readAll(redis)
	for _, j := range e.jobs {
		isJob := func(entry any) bool { return jobID(idOf(entry)) == j.id }
		switch {
		case j.filtered:
		case slices.ContainsFunc(read, isJob):
			redis.require(!j.finished || j.replayed || strings.Contains(e.lost, "again"), "%v is repeated without a warning", &j)
		case !j.finished:
			redis.require(j.delivered && slices.ContainsFunc(claimed, isJob), "%v is stranded in Redis", &j)
		}
	}
}

// readAll reads the new entries one by one, and checks that the lag counts down to 0.
func (e *jobExport) readAll(redis *jobClient) (read []any) {
	var lags []any
	for len(lags) == len(read) {
		lags = append(lags, redis.groupInfo()["lag"])
		read = append(read, entriesOfRead(redis.do("XREADGROUP GROUP g heir COUNT 1 STREAMS jobs >"))...)
	}
	hasGaps := fieldsOf(redis.query("XINFO STREAM jobs"))["max-deleted-entry-id"] != "0-0"
	for i, lag := range lags {
		unknown := lag == nil && hasGaps // Redis cannot count across deleted entries
		redis.require(lag == int64(len(read)-i) || unknown || !e.queue, "Redis reports the lags %v", lags)
	}
	return read
}
