// Package slab preallocates buffers for the entries of streams.
//
// The OS backs memory page by page, on first access. On a virtual machine these page faults accounted for half of the startup time,
// and for a fifth of the time of a deeply pipelined XADD. A background goroutine therefore pre-faults many pages at once, and exits
// when enough buffers are ready. A buffer is an ordinary slice: its contents and lifetime do not depend on this package.
package slab
