package store_test

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/backup/store"
	"github.com/millrace-io/millrace/server/backup/store/bucket"
	"github.com/millrace-io/millrace/storage/vfs"
)

func strict(t *testing.T, location, writer string) store.Store {
	t.Helper()
	s, err := store.Open(location, store.Options{FS: vfs.OS(), Buckets: bucket.Open, Writer: writer, Below: "log", Strict: true})
	must.OK(t, err)
	return s
}

func TestOneOfSeveralWritersGetsAName(t *testing.T) {
	location := t.TempDir()
	for file := range 20 {
		var all sync.WaitGroup
		var won atomic.Int32
		name := fmt.Sprintf("%02d", file)
		for writer := range 4 {
			s := strict(t, location, fmt.Sprint(writer))
			all.Go(func() {
				if _, err := s.Write(t.Context(), name, strings.NewReader("x")); err == nil {
					won.Add(1)
				} else if !errors.Is(err, fs.ErrExist) {
					t.Error(err)
				}
			})
		}
		all.Wait()
		if won.Load() != 1 {
			t.Errorf("%d writers have got the name %s", won.Load(), name)
		}
	}
	if files, err := strict(t, location, "a").List(t.Context(), "17"); err != nil || len(files) != 2 || files[0].Name != "18" {
		t.Errorf("behind 17 there are %v, %v", files, err)
	}
}

// The cost of a chain is dominated by the number of requests.
func TestSmallFileTakesOneRequest(t *testing.T) {
	fake, location := newS3(t)
	var requests atomic.Int32
	fake.fails(func(http.ResponseWriter, *http.Request) bool { requests.Add(1); return false })
	s := strict(t, location, "a")
	if _, err := s.Write(t.Context(), "1", strings.NewReader("content")); err != nil || requests.Swap(0) != 1 {
		t.Errorf("a write takes several requests, or fails: %v", err)
	}
	r, err := s.Open(t.Context(), "1")
	must.OK(t, err)
	defer r.Close()
	if got, err := io.ReadAll(r); err != nil || string(got) != "content" || requests.Load() != 1 {
		t.Errorf("%q with %d requests, %v", got, requests.Load(), err)
	}
}

func TestStrictStoreNeedsConditions(t *testing.T) {
	fake, location := newS3(t)
	fake.fails(func(w http.ResponseWriter, r *http.Request) bool {
		if r.Header.Get("If-None-Match") == "" {
			return false
		}
		w.WriteHeader(http.StatusNotImplemented)
		return true
	})
	s := strict(t, location, "a")
	if _, err := s.Write(t.Context(), "1", strings.NewReader("content")); !errors.Is(err, store.ErrOverwrites) || list(t, s) != "" {
		t.Errorf("%v, and there are %s", err, list(t, s))
	}
}

// Packs are written to a directory concurrently. The first write must not mistake the other writes' temporary files for leftovers.
func TestConcurrentWrites(t *testing.T) {
	for range 50 {
		s := strict(t, t.TempDir(), "a")
		var all sync.WaitGroup
		for file := range 16 {
			all.Go(func() {
				if _, err := s.Write(t.Context(), fmt.Sprint(file), strings.NewReader("x")); err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
	}
}

// Some stores check If-None-Match when an upload begins. The fake does it when the body has arrived, unless the test intervenes.
func TestOverlappingWritesShowAnEarlyCheck(t *testing.T) {
	for _, early := range []bool{false, true} {
		fake, location := newS3(t)
		fake.fails(func(_ http.ResponseWriter, r *http.Request) bool {
			if early { // the name is free when each of the two uploads begins
				r.Header.Del("If-None-Match")
			}
			return false
		})
		s := strict(t, location, "a")
		if overwrites, err := store.Overwrites(t.Context(), s, "probe"); overwrites != early || err != nil || list(t, s) != "" {
			t.Errorf("early check %v: got %v, %v, and the files %q", early, overwrites, err, list(t, s))
		}
	}
}

func TestLargeStrictFileIsNoMultipartUpload(t *testing.T) {
	fake, location := newS3(t)
	fake.fails(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.URL.Query().Has("uploads") {
			t.Error("a multipart upload, whose condition is not probed")
		}
		return false
	})
	if _, err := strict(t, location, "a").Write(t.Context(), "1", strings.NewReader(strings.Repeat("x", 17<<20))); err != nil {
		t.Error(err)
	}
}
