package cli

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// These tests read and copy a compacted stream with each program that can. Those of the bridge are
// in messaging/bridge.

const (
	compactFeed = "XQ.SET jobs COMPACTBY to TOMBSTONE deleted COMPACTAFTER "
	tailWarning = "may have been compacted unread"
	apiWarning  = "event: trimmed"
)

// feed is the stream or topic jobs, whose key is the field "to".
type feed struct {
	*node.Shell
	console string
}

func onEachFeed(t *testing.T, test func(f feed)) {
	suite.Heavy(t, suite.NoRace, "starts the program for each step")
	t.Parallel()
	node.OnStreamAndTopic(t, func(t *testing.T, p *node.Server, _ string) {
		f := feed{node.NewShell(t, p.Addr), p.Console()}
		f.Do(compactFeed + "0")
		test(f)
	})
}

// await waits until some counters of XQ.INFO are 0.
func (f feed) await(counters ...string) {
	f.Helper()
	waittest.NoError(f.T, func() error {
		info := redisconn.FieldsOf(node.MustDo(f.T, f.Client, "XQ.INFO", "jobs"))
		for _, name := range counters {
			if n := info.Int(name); n != 0 {
				return fmt.Errorf("%s is %d", name, n)
			}
		}
		return nil
	})
}

// latest returns what XQ.LATEST says of the keys k0 to k(n-1).
func (f feed) latest(n int) map[string]string {
	f.await("unindexed")
	var text strings.Builder
	for i := range n {
		fmt.Fprintln(&text, f.Do(fmt.Sprint("XQ.LATEST jobs k", i)))
	}
	return rebuild(text.String())
}

var change = regexp.MustCompile(`\b(k\d+)\b.*?\b(v\d+|deleted)\b`)

// rebuild applies the entries in a text of any format.
func rebuild(text string) map[string]string {
	state := map[string]string{}
	for _, m := range change.FindAllStringSubmatch(text, -1) {
		state[m[1]] = m[2]
		if m[2] == "deleted" {
			delete(state, m[1])
		}
	}
	return state
}

func (f feed) open(path string) *bufio.Reader {
	request := must.Get(http.NewRequestWithContext(f.Context(), http.MethodGet, f.console+path, nil))(f.T)
	response := must.Get((&http.Client{Timeout: waittest.Patience}).Do(request))(f.T)
	f.Cleanup(func() { _ = response.Body.Close() })
	if response.StatusCode != http.StatusOK {
		f.Fatalf("%s: %s", path, response.Status)
	}
	return bufio.NewReader(response.Body)
}

func (f feed) readAll(r io.Reader) string { return string(must.Get(io.ReadAll(r))(f.T)) }

// follow returns the events up to the entry with the field last.
func (f feed) follow(after string) *bufio.Reader {
	return f.open("/v1/streams/jobs/follow?end_field=last&after=" + after)
}

// read returns the pages of the API from a position on.
func (f feed) read(from string) (pages string) {
	for {
		text := f.readAll(f.open("/v1/streams/jobs/entries?count=7&from=" + url.QueryEscape(from)))
		var page struct{ Next string }
		must.OK(f, json.Unmarshal([]byte(text), &page))
		pages, from = pages+text, page.Next
		if from == "" {
			return pages
		}
	}
}

func TestReadersAndCopiesEndWithTheLatestEntries(t *testing.T) {
	const keys = 20
	onEachFeed(t, func(f feed) {
		r := rand.New(rand.NewPCG(node.StartSeed(f.T), 0))
		write := func() {
			for i := range 80 {
				value := fmt.Sprint("value v", i)
				f.Do(fmt.Sprint("XADD jobs * to k", r.IntN(keys), " ", node.OneOf(r, value, value, "deleted 1")))
			}
		}
		oldest := f.Do("XADD jobs * to quiet")
		write()
		f.Do("XADD jobs * to k0 deleted 1")
		f.await("replaced", "tombstones")
		f.Do(compactFeed + "3600000")
		write()
		f.Do("XADD jobs * to erased value old")
		f.Do("XDEL jobs " + f.Do("XADD jobs * to erased value new"))
		f.Do("XADD jobs * to end last 1")
		want := f.latest(keys)

		for reader, text := range map[string]string{
			"tail":    f.Succeeds("millrace tail jobs --all"),
			"follow":  f.readAll(f.follow("")),
			"read":    f.read(""),
			"console": f.readAll(f.open("/stream/export?key=jobs")),
		} {
			if got := rebuild(text); !maps.Equal(got, want) {
				f.Errorf("%s ends with %v, want %v", reader, got, want)
			}
			if strings.Contains(text, "Warning") || strings.Contains(text, apiWarning) {
				f.Errorf("%s warns a new reader", reader)
			}
		}

		target := node.NewServer(f.T, f.TempDir())
		copied := feed{node.NewShell(f.T, target.Addr), target.Console()}
		for _, row := range []struct {
			name, command string
			keepsHistory  bool
		}{
			{"tail", "millrace tail jobs --all | millrace produce jobs", false},
			{"JSON lines", "millrace export --to f.jsonl && millrace import --from f.jsonl", true},
			{"RDB", "millrace export --to f.rdb && millrace import --from f.rdb", true},
			{"backup", "millrace backup --to f.backup && millrace import --from f.backup", true},
		} {
			copied.Do("FLUSHALL")
			f.Succeeds(row.command + " --addr " + target.Addr)
			copied.Do(compactFeed + "3600000")
			if got := copied.latest(keys); !maps.Equal(got, want) {
				f.Errorf("the copy by %s has %v, want %v", row.name, got, want)
			}
			if !row.keepsHistory {
				continue
			}
			if got := copied.Do("XQ.LATEST jobs erased"); got != "[<nil>]" {
				f.Errorf("the copy by %s revives a key that XDEL has deleted: %s", row.name, got)
			}
			if !strings.Contains(copied.readAll(copied.follow(oldest)), apiWarning) {
				f.Errorf("the copy by %s does not warn a reader that has missed a deletion", row.name)
			}
		}
	})
}

func TestResumingReaderIsToldOfAMissedDeletion(t *testing.T) {
	onEachFeed(t, func(f feed) {
		f.Do("XADD jobs * to k0 value v0")
		before := f.Do("XADD jobs * to k1 value v0")
		f.Do("XRANGE jobs - +") // on a topic, later IDs are higher only after a read
		f.Do("XADD jobs * to k1 deleted 1")
		f.Do("XRANGE jobs - +")
		after := f.Do("XADD jobs * to k2 value v0")
		f.Do("XRANGE jobs - +")
		f.Do("XADD jobs * to k3 value v0")
		f.Do("XADD jobs * to k3 value v1 last 1")
		f.await("replaced", "tombstones")
		for position, want := range map[string]bool{before: true, after: false} {
			for reader, told := range map[string]bool{
				"tail":   strings.Contains(f.Succeeds("millrace tail jobs --since "+position), tailWarning),
				"follow": strings.Contains(f.readAll(f.follow(position)), apiWarning),
				"read":   regexp.MustCompile(`"trimmed_?[aA]fter": ?"\d`).MatchString(f.read("(" + position)),
			} {
				if told != want {
					f.Errorf("%s: a warning is %v, want %v", reader, told, want)
				}
			}
		}
	})
}

// While readers stall, a key that they have received is deleted, and one that they have not is replaced.
func TestStalledReaderIsToldOfAMissedDeletion(t *testing.T) {
	const keys = 400
	onEachFeed(t, func(f feed) {
		padding := strings.Repeat(".", 50_000) // the stream exceeds the buffers of a socket
		for i := range keys {
			node.MustDo(f.T, f.Client, "XADD", "jobs", "*", "to", fmt.Sprint("k", i), "value", "v0", "padding", padding)
		}
		tail := f.Start(`{ millrace tail jobs --all | { read -r _; echo stalls; read -r _ <&3; cut -c1-100; }; } 3<&0`)
		tail.Awaits("stalls")
		follow, download := f.follow(""), f.open("/stream/export?key=jobs")

		replaced := fmt.Sprint("k", keys-2)
		f.Do("XADD jobs * to k0 deleted 1")
		f.Do("XADD jobs * to " + replaced + " value v1 last 1")
		f.await("replaced", "tombstones")

		must.Get(io.WriteString(tail.Input, "\n"))(f.T)
		printed := tail.Exits(0)
		if n := strings.Count(printed, tailWarning); n != 1 {
			f.Errorf("tail has warned %d times, want once", n)
		}
		if got := rebuild(printed)[replaced]; got != "v1" {
			f.Errorf("tail ends with %q for the replaced key, want v1", got)
		}
		if n := strings.Count(f.readAll(follow), apiWarning); n != 1 {
			f.Errorf("follow has warned %d times, want once", n)
		}
		if _, err := io.Copy(io.Discard, download); err == nil {
			f.Error("the console's download looks complete")
		}
	})
}
