//go:build linux

package main

import (
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

// diskLimit returns the MB/s of direct, synchronous, sequential writes of 1 MiB, like dd with oflag=direct,dsync.
func diskLimit(dir string, blocks int) (_ float64, err error) {
	const blockBytes = 1 << 20
	block, err := unix.Mmap(-1, 0, blockBytes, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE) // O_DIRECT needs alignment
	if err != nil {
		return 0, err
	}
	rand.Read(block)
	path := filepath.Join(dir, "disk-limit")
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|unix.O_DIRECT|unix.O_DSYNC, 0o600)
	if err != nil {
		return 0, errors.Join(err, unix.Munmap(block))
	}
	defer func() { err = errors.Join(err, f.Close(), os.Remove(path), unix.Munmap(block)) }()
	started := time.Now()
	for range blocks {
		if _, err := f.Write(block); err != nil {
			return 0, err
		}
	}
	return float64(blocks) * blockBytes / 1e6 / time.Since(started).Seconds(), nil
}
