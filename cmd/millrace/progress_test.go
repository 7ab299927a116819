package main

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestProgress(t *testing.T) {
	const seconds = 25
	for _, row := range []struct {
		name     string
		of       int64
		terminal bool
		last     string // the end of the output
	}{
		{"to a file", seconds * 1e6, false, "10.0 of 25.0 MB, 15 s left\n20.0 of 25.0 MB, 5 s left\n"},
		{"of a pipe", 0, false, "10.0 MB in 10.0 s\n20.0 MB in 20.0 s\n"},
		{"of a file that grows", 1e6, true, "\r25.0 MB in 25.0 s\x1b[K\r\x1b[K"},
		{"on a terminal", 2 * seconds * 1e6, true, "\r[###############               ] 25.0 of 50.0 MB, 25 s left\x1b[K\r\x1b[K"},
	} {
		t.Run(row.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var shown strings.Builder
				p := newProgress(&shown, row.of)
				p.terminal = row.terminal
				for range seconds {
					time.Sleep(time.Second)
					p.add(1e6)
				}
				p.end()
				if !strings.HasSuffix(shown.String(), row.last) {
					t.Errorf("%q does not end with %q", shown.String(), row.last)
				}
			})
		})
	}
}
