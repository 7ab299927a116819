package redisimport

import (
	"errors"
	"io"
	"strings"
	"testing"
)

// A spool returns exactly what was written, across file boundaries, up to the end that is set.
func TestSpoolKeepsTheOrder(t *testing.T) {
	s := newSpool()
	s.segmentSize = 10
	go func() {
		for i := range 1000 {
			if _, err := s.Write([]byte(strings.Repeat(string(rune('a'+i%26)), i%23))); err != nil {
				t.Error(err)
			}
		}
	}()
	var want strings.Builder
	for i := range 1000 {
		want.WriteString(strings.Repeat(string(rune('a'+i%26)), i%23))
	}
	const end = 10_000
	s.endAt(end)
	got, err := io.ReadAll(s)
	if err != nil || string(got) != want.String()[:end] {
		t.Errorf("%d bytes, %v", len(got), err)
	}
}

func TestSpoolEnds(t *testing.T) {
	s, broken := newSpool(), errors.New("broken")
	if _, err := s.Write([]byte("abc")); err != nil {
		t.Fatal(err)
	}
	s.fail(broken)
	if got, err := io.ReadAll(s); len(got) > 0 || err != broken {
		t.Errorf("%q, %v", got, err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Write([]byte("d")); err == nil {
		t.Error("a closed spool takes more")
	}
}
