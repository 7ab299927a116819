package store

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"time"

	"github.com/millrace-io/millrace/storage/vfs"
)

// ErrOverwrites is returned if Options.Strict is set and the store lacks atomic create-if-absent.
var ErrOverwrites = errors.New("the store does not support atomic create-if-absent")

// Store is a flat collection of write-once files.
type Store interface {
	// Write stores the contents of the reader and returns their size. It returns fs.ErrExist if the name is taken. A failed Write
	// creates no file.
	Write(ctx context.Context, name string, from io.Reader) (bytes int64, err error)
	// List returns the files whose names sort after the given name, in sorted order.
	List(ctx context.Context, after string) ([]File, error)
	// Open opens a file for reading.
	Open(ctx context.Context, name string) (Reader, error)
	Remove(ctx context.Context, name string) error
}

// Reader reads a file of a Store.
type Reader interface {
	io.ReadCloser
	Size() int64 // size of the whole file
}

// File is a file of a Store.
type File struct {
	Name    string
	Bytes   int64
	Written time.Time // zero if unknown
}

// OpenBucket is the type of bucket.Open.
type OpenBucket func(location string, o Options) (Store, error)

// Options configure a Store.
type Options struct {
	FS      vfs.FS     // file system of a directory store
	Buckets OpenBucket // required for the address of a bucket
	Writer  string     // identifies this writer among all that share the directory
	// Below names the subdirectory of the location that holds the files. The first write creates it, but never the location itself.
	Below string
	// Strict requires atomic create-if-absent, for writers that elect a winner by racing to create the same file. Write fails on a
	// store that lacks it. After an error other than fs.ErrExist the file may exist: it is not removed, as readers may have seen it.
	Strict bool
}

// Open returns the store at a location: a directory path, or s3://bucket/prefix. It does not check whether the store exists. A call to
// the store fails if it makes no progress for a minute.
func Open(location string, o Options) (Store, error) {
	if InBucket(location) {
		if o.Buckets == nil {
			return nil, errors.New("this program does not support buckets: use a directory")
		}
		b, err := o.Buckets(location, o)
		if err != nil {
			return nil, err
		}
		return timeoutStore{b}, nil
	}
	return timeoutStore{&dirStore{Options: o, location: location, dir: filepath.Join(location, o.Below)}}, nil
}
