package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

const (
	// keepFor is how long an answer exists after its last word.
	keepFor = 24 * time.Hour
	// retryFor is shorter than stream-idmp-duration, for which the server recognizes a repeated append.
	retryFor = time.Minute
)

var client = &http.Client{Timeout: 10 * time.Second}

// writer appends answers through the HTTP API.
type writer struct {
	api      string
	password string // of the default user
	pace     time.Duration
}

// write appends an entry for each word. The last one has the field done, which ends the browser's follow.
func (w *writer) write(stream string, words []string) error {
	for i, word := range words {
		fields := map[string]string{"word": word}
		if i == len(words)-1 {
			fields["done"] = "yes"
		}
		if err := w.append(stream, i, fields); err != nil {
			return err
		}
		time.Sleep(w.pace)
	}
	return nil
}

// append adds the n-th entry exactly once: its idempotency key makes a retry safe.
func (w *writer) append(stream string, n int, fields map[string]string) error {
	body, err := json.Marshal(fields)
	if err != nil {
		return err
	}
	query := url.Values{
		"ttl_ms":          {strconv.FormatInt(keepFor.Milliseconds(), 10)},
		"producer":        {"answer"},
		"idempotency_key": {strconv.Itoa(n)},
	}
	address := w.api + "/v1/streams/" + url.PathEscape(stream) + "/entries?" + query.Encode()
	deadline := time.Now().Add(retryFor)
	for {
		temporary, err := w.post(address, body)
		if !temporary || time.Now().After(deadline) {
			return err
		}
		time.Sleep(200 * time.Millisecond)
	}
}

// post sends a request, and reports whether it failed in a way that a retry may fix.
func (w *writer) post(address string, body []byte) (temporary bool, _ error) {
	request, err := http.NewRequest(http.MethodPost, address, bytes.NewReader(body))
	if err != nil {
		return false, err
	}
	if w.password != "" {
		request.SetBasicAuth("default", w.password)
	}
	response, err := client.Do(request)
	if err != nil {
		return true, err
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body) // the status decides
	if response.StatusCode == http.StatusOK {
		return false, nil
	}
	temporary = response.StatusCode >= 500 || response.StatusCode == http.StatusTooManyRequests
	return temporary, fmt.Errorf("append: %s: %s", response.Status, text)
}
