package store

import (
	"bytes"
	"errors"
	"io"
	"net/http"
)

// copyingTransport sends a copy of each request body. The library retries with the same body while the transport may still be reading
// it, so without a copy each attempt would get only part of the data.
type copyingTransport struct{ http.RoundTripper }

// Transport wraps the HTTP transport of a bucket's client. It reports progress to the timeout of Open, and lets Overwrites pause
// an upload.
func Transport(t http.RoundTripper) http.RoundTripper { return copyingTransport{t} }

// RoundTrip implements http.RoundTripper.
func (t copyingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	w := watchdogOf(r.Context())
	if r.Body == nil {
		return w.trackResponse(t.RoundTripper.RoundTrip(r))
	}
	var body bytes.Buffer
	body.Grow(int(max(r.ContentLength, 0)) + bytes.MinRead)
	_, err := body.ReadFrom(r.Body)
	if err = errors.Join(err, r.Body.Close()); err != nil {
		return nil, err
	}
	sent := r.Clone(r.Context())
	sent.Body = progressBody{io.NopCloser(holdOf(r.Context()).around(&body)), w}
	return w.trackResponse(t.RoundTripper.RoundTrip(sent))
}

// trackResponse resets the watchdog as the response arrives.
func (w *watchdog) trackResponse(r *http.Response, err error) (*http.Response, error) {
	if err == nil {
		w.reset()
		r.Body = progressBody{r.Body, w}
	}
	return r, err
}

// progressBody is a request or response body that resets the watchdog as it is read.
type progressBody struct {
	io.ReadCloser
	*watchdog
}

// Read implements io.Reader.
func (p progressBody) Read(b []byte) (int, error) {
	n, err := p.ReadCloser.Read(b)
	if n > 0 {
		p.reset()
	}
	return n, err
}
