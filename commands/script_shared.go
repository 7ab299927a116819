package commands

import (
	"crypto/sha256"
	"sync"
	"weak"
)

// sharedCode lets the partitions of a node compile each source once. It keeps a result as long as a
// partition uses it, or it is the latest.
type sharedCode[T any] struct {
	mu      sync.Mutex // guards the fields below
	results map[[sha256.Size]byte]*sharedResult[T]
	latest  *T
}

type sharedResult[T any] struct {
	mu    sync.Mutex // held while the source is compiled
	value weak.Pointer[T]
	err   error
}

// get returns the result of compile, which must depend only on the source.
func (s *sharedCode[T]) get(source string, compile func(string) (*T, error)) (*T, error) {
	r := s.resultOf(sha256.Sum256([]byte(source)))
	r.mu.Lock()
	defer r.mu.Unlock()
	value := r.value.Value()
	if value == nil && r.err == nil {
		value, r.err = compile(source)
		r.value = weak.Make(value)
		s.mu.Lock()
		s.latest = value
		s.mu.Unlock()
	}
	return value, r.err
}

func (s *sharedCode[T]) resultOf(hash [sha256.Size]byte) *sharedResult[T] {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.results[hash] == nil {
		if s.results == nil || len(s.results) >= maxCompiled {
			s.results = map[[sha256.Size]byte]*sharedResult[T]{}
		}
		s.results[hash] = new(sharedResult[T])
	}
	return s.results[hash]
}
