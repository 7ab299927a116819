package log

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/millrace-io/millrace/storage/vfs"
)

// segmentFile is a segment found on disk during recovery.
type segmentFile struct {
	frameReader
	number SegmentNum
	head   *frame     // first frame; nil if it is missing or invalid
	first  *firstBody // the decoded body of the first frame
}

// logEnd describes the end of the newest segment.
type logEnd struct {
	file   *segmentFile // nil if there is no log
	end    int64        // end of the last valid frame that is not a sync mark
	synced int64        // highest synced offset recorded in a frame
	torn   int64        // bytes of torn frames after end
	stray  []string     // segment files that were never used
}

// openSegments opens a directory's segments in order and reads their first frames. On error, it closes them all.
func openSegments(fs vfs.FS, dir string, flag int) (files []*segmentFile, err error) {
	defer func() {
		if err != nil {
			err = errors.Join(err, closeAll(files))
			files = nil
		}
	}()
	names, err := fs.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("list log segments: %w", err)
	}
	for _, name := range names {
		n, ok := parseSegmentName(name)
		if !ok {
			continue
		}
		f, err := openSegment(fs, filepath.Join(dir, name), n, flag)
		if err != nil {
			return files, err
		}
		files = append(files, f)
		if f.head, f.first, err = f.readFirst(); err != nil {
			return files, err
		}
		if len(files) > 1 && files[len(files)-2].number+1 != n {
			return files, &DamageError{Path: segmentPath(dir, n-1), Reason: "the file is missing"}
		}
	}
	return files, nil
}

func openSegment(fs vfs.FS, path string, n SegmentNum, flag int) (*segmentFile, error) {
	f, err := fs.OpenFile(path, flag, 0)
	if err != nil {
		return nil, fmt.Errorf("open log segment: %w", err)
	}
	size, err := f.Size()
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open log segment: %w", err), f.Close())
	}
	r := frameReader{f: f, path: path, size: size, incarnation: incarnation{number: n}, ahead: pageSize}
	return &segmentFile{frameReader: r, number: n}, nil
}

func closeAll(files []*segmentFile) error {
	var errs []error
	for _, f := range files {
		errs = append(errs, f.f.Close())
	}
	return errors.Join(errs...)
}

// walk visits all frames of the log in order. An invalid frame is corruption if its bytes had been synced, and a torn tail otherwise.
// A frame's body is valid only during the visit.
func walk(files []*segmentFile, visit func(*segmentFile, *frame) error) (logEnd, error) {
	files, stray, err := splitStray(files)
	if err != nil {
		return logEnd{}, err
	}
	end := logEnd{stray: stray}
	for _, f := range files {
		if f.head == nil {
			return end, f.damage(0, "no valid first frame, although a later segment has one")
		}
	}
	for i, f := range files {
		f.ahead = readWindow
		if i < len(files)-1 {
			err = f.walkTo(files[i+1].first.prevEnd, visit)
		} else {
			err = f.walkLast(&end, visit)
		}
		f.window = nil // there may be many segments, so keep only one window in memory
		if err != nil {
			return end, err
		}
	}
	return end, nil
}

// splitStray separates the trailing segment files that have no valid first frame, and so were never used. If a frame in such a file
// records that part of the file was synced, the log is corrupt.
func splitStray(files []*segmentFile) (log []*segmentFile, stray []string, err error) {
	n := len(files)
	for n > 0 && files[n-1].head == nil {
		n--
	}
	for _, f := range files[n:] {
		f.ahead = readWindow
		s, err := f.scanRemains(0, true)
		if err != nil {
			return nil, nil, err
		}
		if s.claim > 0 {
			return nil, nil, f.damage(0, fmt.Sprintf("no valid first frame, although a later frame records that %d bytes were synced", s.claim))
		}
		stray = append(stray, f.path)
	}
	return files[:n], stray, nil
}

func (f *segmentFile) damage(offset int64, reason string) error {
	return &DamageError{Path: f.path, Offset: offset, Reason: reason}
}

// walkTo visits the frames of a segment other than the last, which was synced up to end.
func (f *segmentFile) walkTo(end int64, visit func(*segmentFile, *frame) error) error {
	off := int64(0)
	for off < end {
		fr, reason, err := f.read(off)
		if err != nil {
			return err
		}
		if reason != "" {
			return f.damage(off, reason)
		}
		if err := visit(f, fr); err != nil {
			return err
		}
		off = fr.end()
	}
	if off != end {
		return f.damage(off, fmt.Sprintf("the next segment records that this segment ends at offset %d", end))
	}
	return nil
}

// walkLast visits the frames of the newest segment and finds its end.
func (f *segmentFile) walkLast(end *logEnd, visit func(*segmentFile, *frame) error) error {
	end.file = f
	off := int64(0)
	for {
		fr, reason, err := f.read(off)
		if err != nil {
			return err
		}
		if reason != "" {
			return f.classify(end, off, reason)
		}
		if err := visit(f, fr); err != nil {
			return err
		}
		off = fr.end()
		end.synced = max(end.synced, fr.synced)
		if fr.kind != KindMark {
			end.end = off
		}
	}
}

// classify interprets the invalid frame at off. If a later frame records that those bytes were synced, the log is corrupt. Otherwise
// the log ends there, either cleanly or with a torn write.
func (f *segmentFile) classify(end *logEnd, off int64, reason string) error {
	s, err := f.scanRemains(off, false)
	if err != nil {
		return err
	}
	if s.claim > off {
		return f.damage(off, fmt.Sprintf("%s, although a later frame records that %d bytes were synced", reason, s.claim))
	}
	if s.end == 0 {
		s.end, err = f.garbage(off)
	}
	end.torn = max(0, s.end-off)
	return err
}

// garbage returns the end of the page that contains off if the rest of that page is not all zeros, and 0 otherwise. A complete write
// leaves only zeros there.
func (f *segmentFile) garbage(off int64) (int64, error) {
	to := min(alignPage(off), f.size)
	if to <= off {
		return 0, nil
	}
	b, err := f.bytes(off, int(to-off))
	if err != nil || isZero(b) {
		return 0, err
	}
	return to, nil
}

// remains is what scanRemains found after the end of a log.
type remains struct {
	claim int64 // highest synced offset recorded in a valid frame
	end   int64 // end of the last frame whose header is intact
}

// scanRemains searches every aligned position from off onward for frames written in the file's current use. If anySalt is set, it
// accepts frames with any salt, for a file whose first frame, and thus its salt, is lost.
func (f *segmentFile) scanRemains(off int64, anySalt bool) (remains, error) {
	var s remains
	single := frameReader{f: f.f, path: f.path, size: f.size, incarnation: f.incarnation}
	for off = alignFrame(off); off+headerSize <= f.size; {
		b, err := f.bytes(off, int(min(readWindow, f.size-off)))
		if err != nil {
			return s, err
		}
		step := int64(len(b) - headerSize + frameAlign)
		for at := 0; ; at++ {
			i := bytes.Index(b[at:], magicBytes)
			at += i
			if i < 0 || at+headerSize > len(b) {
				break
			}
			if h, ok := parseHeader(b[at:]); ok && (off+int64(at))%frameAlign == 0 {
				if anySalt {
					single.incarnation.salt = h.incarnation.salt
				}
				if err := s.note(&single, &h, off+int64(at)); err != nil {
					return s, err
				}
			}
		}
		off += step
	}
	return s, nil
}

// note records the frame whose header h was found at offset.
func (re *remains) note(r *frameReader, h *header, offset int64) error {
	switch {
	case h.offset != offset:
		return nil
	case h.incarnation == r.incarnation:
		re.end = max(re.end, min(r.size, offset+alignFrame(int64(h.length))))
	case h.incarnation == r.incarnation.ofMarkCopy():
		r = &frameReader{f: r.f, path: r.path, size: r.size, incarnation: h.incarnation}
	default:
		return nil
	}
	fr, reason, err := r.read(offset)
	if err == nil && reason == "" {
		re.claim = max(re.claim, fr.synced)
	}
	return err
}
