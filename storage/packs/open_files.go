package packs

import (
	"os"
	"slices"
	"sync"

	"github.com/millrace-io/millrace/storage/vfs"
)

// readDescriptors is how many files a store opens for reads, beyond the limit of KeepOpen. Further
// reads wait, so that they never use up the descriptors that the log needs.
const readDescriptors = 8

// KeepOpen sets how many files the store keeps open for Record.View and Record.IDs. Opening a file costs as much as reading a block.
func (s *Store) KeepOpen(files int) {
	s.open.mu.Lock()
	s.open.limit = files
	dropped := s.open.shrinkLocked(files)
	s.open.mu.Unlock()
	s.open.release(dropped...)
}

// CloseKept closes the files that are kept open. Later reads open their files again.
func (s *Store) CloseKept() {
	s.open.mu.Lock()
	clear(s.open.shared)
	dropped := s.open.shrinkLocked(0)
	s.open.mu.Unlock()
	s.open.release(dropped...)
}

// descriptor is an open pack file. Concurrent reads of a file share one, so that the readers of a
// file that hangs or fails do not delay those of other files.
type descriptor struct {
	of     *file
	opened chan struct{} // closed by the first user, after it has set file and err
	file   vfs.File
	err    error
	users  int // reads, and one more if it is kept; protected by openFiles.mu
}

// openFiles bounds the descriptors of a store. A read must not begin another read while it has one:
// all holders could then wait for each other.
type openFiles struct {
	mu     sync.Mutex            // protects the fields below, and changes of file.kept; not held during I/O
	shared map[*file]*descriptor // those that a new read joins
	kept   map[*file]*descriptor // not in shared, so that a verification notices a deleted file
	limit  int                   // of kept
	count  int                   // descriptors that are open, or being opened
	// waiting has a channel for each file that waits for a descriptor, oldest first. release closes it.
	waiting []chan struct{}
}

// acquire returns a descriptor of f, which the caller must release even if its err is set.
func (o *openFiles) acquire(f *file) *descriptor {
	o.mu.Lock()
	if d := o.shared[f]; d != nil {
		d.users++
		o.mu.Unlock()
		<-d.opened
		return d
	}
	d := &descriptor{of: f, opened: make(chan struct{}), users: 1}
	o.shared[f] = d
	o.mu.Unlock()
	o.reserve()
	d.file, d.err = f.fs.OpenFile(f.path, os.O_RDONLY, 0)
	if d.err != nil {
		o.mu.Lock()
		o.unshareLocked(d) // the next read tries again
		o.mu.Unlock()
	}
	close(d.opened)
	return d
}

// reserve blocks until the caller may open a file. Kept files make way for it.
func (o *openFiles) reserve() {
	o.mu.Lock()
	if o.count < o.limit+readDescriptors {
		o.count++
		o.mu.Unlock()
		return
	}
	turn := make(chan struct{})
	o.waiting = append(o.waiting, turn)
	dropped := o.shrinkLocked(len(o.kept) - 1)
	o.mu.Unlock()
	o.release(dropped...)
	<-turn
}

// release ends one use of each descriptor. The last user closes it.
func (o *openFiles) release(all ...*descriptor) {
	for _, d := range all {
		o.mu.Lock()
		d.users--
		last := d.users == 0
		if last {
			o.unshareLocked(d)
		}
		o.mu.Unlock()
		if last {
			o.close(d)
		}
	}
}

// close closes a descriptor, and passes its reservation to the file that has waited longest.
func (o *openFiles) close(d *descriptor) {
	if d.err == nil {
		_ = d.file.Close() // it was only read
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.waiting) == 0 {
		o.count--
		return
	}
	close(o.waiting[0])
	o.waiting = slices.Delete(o.waiting, 0, 1)
}

func (o *openFiles) unshareLocked(d *descriptor) {
	if o.shared[d.of] == d {
		delete(o.shared, d.of)
	}
}

// keep leaves a descriptor open after its reads, and drops an arbitrary other one if necessary. The
// caller holds the file's mu, and the file is not removed.
func (o *openFiles) keep(d *descriptor) {
	var dropped []*descriptor
	o.mu.Lock()
	spare := o.limit > 0 && len(o.waiting) == 0
	if spare && o.shared[d.of] == d && o.kept[d.of] == nil {
		dropped = o.shrinkLocked(o.limit - 1)
		o.unshareLocked(d)
		d.users++
		o.kept[d.of] = d
		d.of.kept.Store(&d.file)
	}
	o.mu.Unlock()
	o.release(dropped...)
}

// drop closes a file if it is kept open. A concurrent read may fail, and must then open the file again.
func (o *openFiles) drop(f *file) {
	o.mu.Lock()
	d := o.kept[f]
	delete(o.kept, f)
	f.kept.Store(nil)
	o.mu.Unlock()
	if d != nil {
		o.release(d)
	}
}

// shrinkLocked keeps at most n files, and returns the descriptors that the caller must release.
func (o *openFiles) shrinkLocked(n int) (dropped []*descriptor) {
	for f, d := range o.kept {
		if len(o.kept) <= n {
			break
		}
		delete(o.kept, f)
		f.kept.Store(nil)
		dropped = append(dropped, d)
	}
	return dropped
}
