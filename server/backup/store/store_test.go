package store_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/backup/store"
	"github.com/millrace-io/millrace/server/backup/store/bucket"
	"github.com/millrace-io/millrace/storage/vfs"
)

// s3 is a local S3 server with fault injection.
type s3 struct {
	http.Handler                                                               // serves requests without faults
	fault        atomic.Pointer[func(http.ResponseWriter, *http.Request) bool] // answers a request itself, or returns false to pass it on
}

func newS3(t *testing.T) (fake *s3, location string) {
	t.Helper()
	t.Setenv("AWS_ACCESS_KEY_ID", "key") // these take precedence, so no other provider is tried
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	backend := s3mem.New()
	must.OK(t, backend.CreateBucket("bucket"))
	fake = &s3{Handler: gofakes3.New(backend).Server()}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if fault := fake.fault.Load(); fault == nil || !(*fault)(w, r) {
			fake.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	return fake, "s3://bucket/backups/?region=us-east-1&endpoint=" + strings.TrimPrefix(server.URL, "http://")
}

func (s *s3) fails(fault func(http.ResponseWriter, *http.Request) bool) { s.fault.Store(&fault) }

func open(t *testing.T, location string, on vfs.FS) store.Store {
	t.Helper()
	s, err := store.Open(location, store.Options{FS: on, Buckets: bucket.Open, Writer: "a"})
	must.OK(t, err)
	return s
}

func list(t *testing.T, s store.Store) string {
	t.Helper()
	files, err := s.List(t.Context(), "")
	must.OK(t, err)
	var all []string
	for _, f := range files {
		all = append(all, fmt.Sprint(f.Name, ":", f.Bytes))
	}
	return strings.Join(all, " ")
}

func TestStores(t *testing.T) {
	mem := vfs.NewMem()
	must.OK(t, mem.MkdirAll("backups/directory", 0o700))
	_, bucket := newS3(t)
	for name, location := range map[string]string{"directory": "backups", "bucket": bucket} {
		t.Run(name, func(t *testing.T) {
			s := open(t, location, mem)
			large := bytes.Repeat([]byte("0123456789abcdef"), 17<<16) // more than one part
			for file, content := range map[string][]byte{"b": large, "a": []byte("first"), "empty": nil} {
				if n, err := s.Write(t.Context(), file, bytes.NewReader(content)); err != nil || n != int64(len(content)) {
					t.Fatalf("%s: %d bytes, %v", file, n, err)
				}
			}
			if _, err := s.Write(t.Context(), "a", strings.NewReader("second")); !errors.Is(err, fs.ErrExist) {
				t.Errorf("a name that is taken: %v", err)
			}
			for _, err := range []error{io.EOF, io.ErrUnexpectedEOF, errors.New("no more")} {
				_, got := store.Save(t.Context(), s, "c", func(w io.Writer) error {
					_, _ = io.WriteString(w, "some")
					return err
				})
				if !errors.Is(got, err) {
					t.Errorf("a source that fails with %v: %v", err, got)
				}
			}
			if got, want := list(t, s), fmt.Sprint("a:5 b:", len(large), " empty:0"); got != want {
				t.Errorf("there are %s, want %s", got, want)
			}
			for file, want := range map[string][]byte{"b": large, "a": []byte("first")} {
				r, err := s.Open(t.Context(), file)
				must.OK(t, err)
				if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, want) || r.Size() != int64(len(want)) || r.Close() != nil {
					t.Errorf("%s: %d bytes, %v", file, len(got), err)
				}
			}
			if _, err := s.Open(t.Context(), "c"); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("a file that is not there: %v", err)
			}
			if err := s.Remove(t.Context(), "b"); err != nil || list(t, s) != "a:5 empty:0" {
				t.Errorf("after the removal there are %s, %v", list(t, s), err)
			}
		})
	}
}

// After a power loss a file is complete or absent.
func TestPowerLossWhileAFileIsWritten(t *testing.T) {
	for steps := 0; ; steps++ {
		mem := vfs.NewMem()
		must.OK(t, errors.Join(mem.MkdirAll("backups", 0o700), mem.SyncDir(".")))
		hook, _ := vfs.StopAfter(steps)
		_, err := open(t, "backups", vfs.WithFaults(mem, hook)).Write(t.Context(), "a", bytes.NewReader(make([]byte, 300<<10)))
		got := list(t, open(t, "backups", mem.CrashKeepNothing()))
		if err == nil && got != "a:307200" || err != nil && got != "" && got != "a:307200" {
			t.Errorf("after %d steps, %v: there are %s", steps, err, got)
		}
		if err == nil {
			return
		}
	}
}

// The library retries failed requests.
func TestBucketWithFaults(t *testing.T) {
	fake, location := newS3(t)
	s := open(t, location, nil)
	cut := func(w http.ResponseWriter, r *http.Request) bool {
		_, _ = io.CopyN(io.Discard, r.Body, 1000)
		conn, _, err := w.(http.Hijacker).Hijack()
		if err == nil {
			_ = conn.Close()
		}
		return true
	}
	busy := func(w http.ResponseWriter, _ *http.Request) bool {
		w.WriteHeader(http.StatusServiceUnavailable)
		return true
	}
	for name, fault := range map[string]func(http.ResponseWriter, *http.Request) bool{"cut": cut, "busy": busy} {
		var requests atomic.Int32
		fake.fails(func(w http.ResponseWriter, r *http.Request) bool { return requests.Add(1)%2 == 1 && fault(w, r) })
		if _, err := s.Write(t.Context(), name, bytes.NewReader(make([]byte, 1<<20))); err != nil {
			t.Errorf("%s each other time: %v", name, err)
		}
	}
	fake.fails(func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodPut {
			w.WriteHeader(http.StatusForbidden)
			return true
		}
		return false
	})
	if _, err := s.Write(t.Context(), "refused", strings.NewReader("content")); err == nil || !strings.Contains(err.Error(), "s3://bucket/backups/refused: ") {
		t.Errorf("a refused upload: %v", err)
	}
	if got := list(t, s); got != "busy:1048576 cut:1048576" {
		t.Errorf("there are %s", got)
	}
}

// Some stores support less than AWS, and some require more.
func TestBucketsDiffer(t *testing.T) {
	suite.Heavy(t, suite.Gate, "uploads 100 MB; see TestStores and TestBucketWithFaults")
	refuse := func(w http.ResponseWriter, status int, code string) bool {
		w.WriteHeader(status)
		fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
		return true
	}
	makes := func(r *http.Request) bool { // whether the request creates the file
		return r.Method == http.MethodPost && r.URL.Query().Has("uploadId") || r.Method == http.MethodPut && !r.URL.Query().Has("partNumber")
	}
	var lost atomic.Bool
	fake, location := newS3(t)
	for name, fault := range map[string]func(http.ResponseWriter, *http.Request) bool{
		"with Object Lock": func(w http.ResponseWriter, r *http.Request) bool {
			return r.Method == http.MethodPut && r.Header.Get("Content-Md5") == "" && refuse(w, http.StatusBadRequest, "InvalidRequest")
		},
		"without conditions": func(w http.ResponseWriter, r *http.Request) bool {
			return makes(r) && r.Header.Get("If-None-Match") != "" && refuse(w, http.StatusNotImplemented, "NotImplemented")
		},
		"whose last reply is lost": func(w http.ResponseWriter, r *http.Request) bool {
			if !makes(r) || lost.Swap(true) {
				return false
			}
			fake.ServeHTTP(httptest.NewRecorder(), r)
			if conn, _, err := w.(http.Hijacker).Hijack(); err == nil {
				_ = conn.Close()
			}
			return true
		},
	} {
		for _, size := range []int{7, 17 << 20} { // in one request, and in parts
			name := fmt.Sprint(name, " ", size)
			t.Run(name, func(t *testing.T) {
				fake.fails(fault)
				lost.Store(false)
				s := open(t, location, nil)
				if n, err := s.Write(t.Context(), name, bytes.NewReader(make([]byte, size))); err != nil || n != int64(size) {
					t.Errorf("%d bytes, %v", n, err)
				}
				if _, err := s.Write(t.Context(), name, bytes.NewReader(make([]byte, size+1))); !errors.Is(err, fs.ErrExist) {
					t.Errorf("a name that is taken: %v", err)
				}
				if got := list(t, s); !strings.Contains(got, fmt.Sprint(name, ":", size)) {
					t.Errorf("there are %s", got)
				}
			})
		}
	}
}

func TestDownloadThatIsCutOff(t *testing.T) {
	fake, location := newS3(t)
	fake.fails(func(w http.ResponseWriter, _ *http.Request) bool {
		w.Header().Set("Content-Length", "1048576")
		w.Header().Set("ETag", `"a"`)
		w.Header().Set("Last-Modified", "Mon, 21 Dec 2026 06:00:00 GMT")
		_, _ = w.Write(make([]byte, 1000))
		return true // closes the connection, because the body is shorter than its declared length
	})
	r, err := open(t, location, nil).Open(t.Context(), "a")
	must.OK(t, err)
	if n, err := io.Copy(io.Discard, r); err == nil || r.Close() != nil {
		t.Errorf("a download that is cut off ends after %d bytes without an error", n)
	}
}

// A backup must not start if it can't be stored, because it pins node memory.
func TestNothingBeginsForAStoreThatRefuses(t *testing.T) {
	_, err := store.Save(t.Context(), open(t, "none", vfs.NewMem()), "a", func(io.Writer) error {
		t.Error("the backup has begun")
		return nil
	})
	if !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a directory that is not there: %v", err)
	}
}

func TestInterruptLeavesNoFile(t *testing.T) {
	dir, why := t.TempDir(), errors.New("interrupted")
	in, name, err := store.At(filepath.Join(dir, "a"), bucket.Open)
	must.OK(t, err)
	ctx, cancel := context.WithCancelCause(t.Context())
	_, err = store.Save(ctx, in, name, func(w io.Writer) error {
		for {
			if _, err := w.Write(make([]byte, 1<<20)); err != nil {
				return err
			}
			cancel(why)
		}
	})
	if left, _ := os.ReadDir(dir); !errors.Is(err, why) || len(left) > 0 {
		t.Errorf("%v, and left %v", err, left)
	}
}

func TestAddresses(t *testing.T) {
	t.Chdir(t.TempDir())
	must.OK(t, os.Mkdir("directory", 0o700))
	for address, want := range map[string]string{
		"directory": "", "directory/": "", "none/": "", ".": "", "a": "a", "directory/a": "a", "./a": "a",
		"s3://b": "", "s3://b/": "", "s3://b/a": "a", "s3://b/directory/": "", "s3://b/directory/a?region=x": "a",
	} {
		if _, name, err := store.At(address, bucket.Open); err != nil || name != want {
			t.Errorf("%s: %q, want %q, %v", address, name, want, err)
		}
	}
	if _, _, err := store.At("s3:///a", bucket.Open); !strings.HasPrefix(fmt.Sprint(err), "s3:// has no bucket name") {
		t.Errorf("without a bucket: %v", err)
	}
}
