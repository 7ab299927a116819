package slab

import (
	"os"
	"sync/atomic"
	"unsafe"

	"golang.org/x/sys/unix"
)

var pageSize = os.Getpagesize()

// populate pre-faults all pages of b. This is only an optimization, so it ignores errors: Linux before 5.14 does not support the call,
// and every version rejects a buffer that does not consist of whole pages. The pages are then faulted in on first access.
func populate(b []byte) {
	if len(b) >= Size {
		collapse(b)
	}
	_ = unix.Madvise(b, unix.MADV_POPULATE_WRITE)
	for i := 0; i < len(b); i += pageSize {
		b[i] = 0 // write to the page, because a hypervisor may not have allocated it yet
	}
}

// hugePage is the huge page size of most machines. On other machines collapse has no effect.
const hugePage = 2 << 20

// collapsed is the address of the last huge page that collapse requested.
var collapsed atomic.Uintptr

// collapse asks the kernel to back b with huge pages, which shortens startup by a seventh. It does so only where the heap is growing.
// At lower addresses the heap may have returned pages to the OS, and a huge page would make them resident again
// (contributing/decisions.md). If a huge page extends beyond b, the heap will use that part next.
func collapse(b []byte) {
	begin := uintptr(unsafe.Pointer(unsafe.SliceData(b)))
	for page := begin &^ (hugePage - 1); page < begin+uintptr(len(b)); page += hugePage {
		if last := collapsed.Load(); page <= last || !collapsed.CompareAndSwap(last, page) {
			continue
		}
		b[max(page, begin)-begin] = 0 // the kernel creates a huge page only around a page that is already backed
		_, _, _ = unix.Syscall(unix.SYS_MADVISE, page, hugePage, unix.MADV_COLLAPSE)
	}
}

// populateAfter is like collapse for the huge page of b and the next one, in the background. Neither
// call changes the content of memory, and both fail if the heap has not mapped the page yet.
func populateAfter(b []byte) {
	first := uintptr(unsafe.Pointer(unsafe.SliceData(b))) &^ (hugePage - 1)
	if last := collapsed.Load(); first <= last || !collapsed.CompareAndSwap(last, first) {
		return
	}
	go func() {
		for _, page := range []uintptr{first, first + hugePage} {
			_, _, _ = unix.Syscall(unix.SYS_MADVISE, page, uintptr(pageSize), unix.MADV_POPULATE_WRITE)
			_, _, _ = unix.Syscall(unix.SYS_MADVISE, page, hugePage, unix.MADV_COLLAPSE)
		}
	}()
}
