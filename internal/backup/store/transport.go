//go:build !nos3

package store

import (
	"bytes"
	"errors"
	"io"
	"net/http"

	"github.com/minio/minio-go/v7"
)

// copying sends a copy of each body. After an error the library sends the same body again, while the transport may
// still be reading it: each would get only a part of the bytes.
type copying struct{ http.RoundTripper }

func newTransport(plain bool) (http.RoundTripper, error) {
	t, err := minio.DefaultTransport(!plain)
	return copying{t}, err
}

// RoundTrip implements http.RoundTripper.
func (t copying) RoundTrip(r *http.Request) (*http.Response, error) {
	w := watchOf(r.Context())
	if r.Body == nil {
		return w.follow(t.RoundTripper.RoundTrip(r))
	}
	var body bytes.Buffer
	body.Grow(int(max(r.ContentLength, 0)) + bytes.MinRead)
	_, err := body.ReadFrom(r.Body)
	if err = errors.Join(err, r.Body.Close()); err != nil {
		return nil, err
	}
	sent := r.Clone(r.Context())
	sent.Body = moving{io.NopCloser(holdOf(r.Context()).around(&body)), w}
	return w.follow(t.RoundTripper.RoundTrip(sent))
}

// follow makes the watch see the reply arrive.
func (w *watch) follow(r *http.Response, err error) (*http.Response, error) {
	if err == nil {
		w.moved()
		r.Body = moving{r.Body, w}
	}
	return r, err
}

// moving is a body that is being sent or received.
type moving struct {
	io.ReadCloser
	*watch
}

// Read implements io.Reader.
func (m moving) Read(b []byte) (int, error) {
	n, err := m.ReadCloser.Read(b)
	if n > 0 {
		m.moved()
	}
	return n, err
}
