package store

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"time"

	"github.com/millrace-io/millrace/storage/vfs"
)

// ErrOverwrites is returned by a strict Store that can't keep two writers apart.
var ErrOverwrites = errors.New("the store can't promise that a name is taken only once")

// Store keeps files by their names.
type Store interface {
	// Write stores everything that it reads from from, and returns the size. If the name is taken the error is
	// fs.ErrExist. After an error there is no such file.
	Write(ctx context.Context, name string, from io.Reader) (bytes int64, err error)
	// List returns the files whose names come after a name, sorted by name.
	List(ctx context.Context, after string) ([]File, error)
	// Open returns a file from its beginning.
	Open(ctx context.Context, name string) (Reader, error)
	Remove(ctx context.Context, name string) error
}

// Reader reads a file of a Store.
type Reader interface {
	io.ReadCloser
	Size() int64 // of the whole file
}

// File is a file of a Store.
type File struct {
	Name    string
	Bytes   int64
	Written time.Time // zero: the store does not know
}

// Options are what a Store needs in addition to its place.
type Options struct {
	FS     vfs.FS // the file system of a folder
	Writer string // identifies this writer among all that may use the same folder
	// Below names a folder in the place, which has the files. It is made with the first one; the place itself never is.
	Below string
	// Strict requires atomic create-if-absent, because writers use such files to elect one of them. Write fails on a store that lacks
	// it. After an error other than fs.ErrExist the file may exist: it is not removed, as readers may have seen it.
	Strict bool
}

// Open returns the store at a place: the path of a folder, or s3://bucket/folder. It does not check whether the store
// exists. A call that makes no progress for a minute fails.
func Open(place string, o Options) (Store, error) {
	if InBucket(place) {
		b, err := openBucket(place, o)
		if err != nil {
			return nil, err
		}
		return patient{b}, nil
	}
	return patient{&folder{Options: o, place: place, dir: filepath.Join(place, o.Below)}}, nil
}
