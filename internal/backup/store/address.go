package store

import (
	"crypto/rand"
	"path/filepath"
	"strings"

	"github.com/millrace-io/millrace/storage/vfs"
)

// bucketScheme begins the address of a bucket.
const bucketScheme = "s3://"

// InBucket reports whether an address is that of a bucket, or of a file there.
func InBucket(address string) bool { return strings.HasPrefix(address, bucketScheme) }

// Split returns the place and the name of the file at an address: a path, or s3://bucket/folder/name, which may end with ?
// and the same options as the address of a store. The name is empty if the address is that of a folder or a bucket, or
// ends in a slash.
func Split(address string) (place, name string) {
	if !InBucket(address) {
		if info, err := vfs.OS().Stat(address); err == nil && info.IsDir() {
			return filepath.Clean(address), ""
		}
		dir, name := filepath.Split(address)
		return filepath.Clean(dir), name
	}
	place, query, _ := strings.Cut(strings.TrimPrefix(address, bucketScheme), "?")
	if at := strings.LastIndexByte(place, '/'); at >= 0 {
		place, name = place[:at], place[at+1:]
	}
	return bucketScheme + place + "?" + query, name
}

// At returns the store and the name of the file at an address, as Split finds them.
func At(address string) (in Store, name string, err error) {
	place, name := Split(address)
	// Each call has its own writer, which never removes what another writer is writing.
	in, err = Open(place, Options{FS: vfs.OS(), Writer: strings.ToLower(rand.Text()[:8])})
	return in, name, err
}
