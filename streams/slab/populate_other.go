//go:build !linux

package slab

// populate is a no-op on this platform: pages are faulted in on first access.
func populate([]byte) {}

func populateAfter([]byte) {}
