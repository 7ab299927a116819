package main

import (
	"fmt"
	"io"
	"os"
	"strings"
	"time"
)

// progress shows the progress of a backup. On a terminal it updates one line in place; otherwise it prints a line every ten seconds.
type progress struct {
	to       io.Writer
	terminal bool
	bytes    int64
	of       int64 // size of the backup; 0 if unknown
	began    time.Time
	shown    time.Time
}

func newProgress(to io.Writer, of int64) *progress {
	now := time.Now()
	return &progress{to: to, terminal: isTerminal(to), of: of, began: now, shown: now}
}

func (p *progress) add(bytes int) {
	p.bytes += int64(bytes)
	p.show(p.text)
}

// show prints a progress line, unless the previous one is too recent.
func (p *progress) show(text func() string) {
	every, format := 10*time.Second, "%s\n"
	if p.terminal {
		every, format = 200*time.Millisecond, "\r%s\x1b[K" // clears the rest of the line
	}
	if time.Since(p.shown) >= every {
		p.shown = time.Now()
		fmt.Fprintf(p.to, format, text())
	}
}

func (p *progress) end() {
	if p.terminal {
		fmt.Fprint(p.to, "\r\x1b[K")
	}
}

func (p *progress) text() string {
	if p.of <= 0 || p.bytes > p.of { // a file can grow while it is read
		return p.total()
	}
	share := float64(max(p.bytes, 1)) / float64(p.of)
	text := fmt.Sprintf("%.1f of %.1f MB, %.0f s left", float64(p.bytes)/1e6, float64(p.of)/1e6, time.Since(p.began).Seconds()*(1/share-1))
	if p.terminal {
		const width = 30
		done := int(share * width)
		text = "[" + strings.Repeat("#", done) + strings.Repeat(" ", width-done) + "] " + text
	}
	return text
}

func (p *progress) total() string {
	return fmt.Sprintf("%.1f MB in %.1f s", float64(p.bytes)/1e6, time.Since(p.began).Seconds())
}

// progressReader reports progress as a backup is read.
type progressReader struct {
	io.ReadCloser
	*progress
}

func watch(from io.ReadCloser, to io.Writer) progressReader {
	return progressReader{from, newProgress(to, sizeOf(from))}
}

// Read implements io.Reader. At the end it clears the progress line, so that the command can print its result.
func (r progressReader) Read(b []byte) (int, error) {
	n, err := r.ReadCloser.Read(b)
	r.add(n)
	if err != nil {
		r.end()
	}
	return n, err
}

// Close implements io.Closer.
func (r progressReader) Close() error {
	r.end()
	return r.ReadCloser.Close()
}

// sizeOf returns the size of the input, or 0 if it is unknown, as for a pipe.
func sizeOf(from io.Reader) int64 {
	switch from := from.(type) {
	case interface{ Size() int64 }:
		return from.Size()
	case *os.File:
		if info, err := from.Stat(); err == nil && info.Mode().IsRegular() {
			return info.Size()
		}
	}
	return 0
}
