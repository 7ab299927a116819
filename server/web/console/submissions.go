package console

import (
	"bytes"
	"crypto/sha256"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"
)

const (
	// resultTTL is how long a response is kept. After that, only the fact that the form ran is.
	resultTTL = 10 * time.Minute
	// The limits for each user. Beyond them, the oldest submissions and responses are dropped.
	maxSubmissions = 1000
	maxResultBytes = 4 << 20
	// maxSubmitters limits the users. Beyond it, the least recently active one is dropped.
	maxSubmitters = maxLogins
)

type digest = [sha256.Size]byte

// submissions remembers the forms that have run, with their responses, and the input of those that
// were refused.
type submissions struct {
	mu     sync.Mutex
	byKey  map[digest]*submission
	byUser map[string][]*submission // oldest first; never empty
}

// submission is a form that runs or has run. result and expiry are guarded by submissions.mu.
type submission struct {
	key   digest
	user  string
	login digest // the credentials that it was sent with
	at    time.Time
	done  chan struct{} // closed by finish

	result *response // nil while it runs, and after it has expired
	expiry *time.Timer
}

// begin returns the submission with a key. If it is new, the caller must call finish.
func (all *submissions) begin(key digest, user string, login digest) (s *submission, isNew bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if s := all.byKey[key]; s != nil {
		return s, false
	}
	if all.byKey == nil {
		all.byKey, all.byUser = make(map[digest]*submission), make(map[string][]*submission)
	}
	switch own := all.byUser[user]; {
	case len(own) == maxSubmissions:
		all.removeLocked(own[0])
	case own == nil && len(all.byUser) == maxSubmitters:
		idlest := slices.MinFunc(slices.Collect(maps.Values(all.byUser)), func(a, b []*submission) int {
			return a[len(a)-1].at.Compare(b[len(b)-1].at)
		})
		for _, old := range slices.Clone(idlest) {
			all.removeLocked(old)
		}
	}
	s = &submission{key: key, user: user, login: login, at: time.Now(), done: make(chan struct{})}
	all.byKey[key], all.byUser[user] = s, append(all.byUser[user], s)
	return s, true
}

// finish stores the response to a submission, and wakes the requests that repeat it.
func (all *submissions) finish(s *submission, result *response) {
	all.mu.Lock()
	defer all.mu.Unlock()
	defer close(s.done)
	if all.byKey[s.key] != s {
		return // dropped while it ran
	}
	s.result = result
	s.expiry = time.AfterFunc(resultTTL, func() {
		all.mu.Lock()
		defer all.mu.Unlock()
		s.result = nil
	})
	size := 0
	for _, kept := range slices.Backward(all.byUser[s.user]) {
		if kept.result == nil {
			continue
		}
		size += kept.result.size()
		if size > maxResultBytes && kept != s {
			kept.result = nil
		}
	}
}

// find returns the submission with a key, or nil.
func (all *submissions) find(key digest) *submission {
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.byKey[key]
}

// resultOf returns the response to a submission, or nil if it has none.
func (all *submissions) resultOf(s *submission) *response {
	all.mu.Lock()
	defer all.mu.Unlock()
	return s.result
}

func (all *submissions) removeLocked(s *submission) {
	if s.expiry != nil {
		s.expiry.Stop()
	}
	delete(all.byKey, s.key)
	all.byUser[s.user] = slices.DeleteFunc(all.byUser[s.user], func(other *submission) bool { return other == s })
	if len(all.byUser[s.user]) == 0 {
		delete(all.byUser, s.user)
	}
}

// response is an http.ResponseWriter that records a response, so that it can be sent many times.
type response struct {
	status int
	header http.Header
	body   bytes.Buffer
}

func newResponse() *response { return &response{status: http.StatusOK, header: make(http.Header)} }

func (r *response) Header() http.Header         { return r.header }
func (r *response) WriteHeader(status int)      { r.status = status }
func (r *response) Write(b []byte) (int, error) { return r.body.Write(b) }

func (r *response) size() int {
	n := r.body.Len()
	for _, values := range r.header {
		for _, v := range values {
			n += len(v)
		}
	}
	return n
}

func (r *response) send(w http.ResponseWriter) {
	maps.Copy(w.Header(), r.header.Clone())
	w.WriteHeader(r.status)
	_, _ = w.Write(r.body.Bytes()) // fails if the client has disconnected
}
