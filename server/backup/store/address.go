package store

import (
	"crypto/rand"
	"path/filepath"
	"strings"

	"github.com/millrace-io/millrace/storage/vfs"
)

// bucketScheme is the prefix of a bucket address.
const bucketScheme = "s3://"

// InBucket reports whether an address refers to a bucket, or to a file in one.
func InBucket(address string) bool { return strings.HasPrefix(address, bucketScheme) }

// Split splits a file address into a location and a file name. The address is a path or s3://bucket/prefix/name, optionally followed
// by ? and the same options as a store address. The name is empty if the address is a directory or a bucket, or ends in a slash.
func Split(address string) (location, name string) {
	if !InBucket(address) {
		if info, err := vfs.OS().Stat(address); err == nil && info.IsDir() {
			return filepath.Clean(address), ""
		}
		dir, name := filepath.Split(address)
		return filepath.Clean(dir), name
	}
	location, query, hasQuery := strings.Cut(strings.TrimPrefix(address, bucketScheme), "?")
	if at := strings.LastIndexByte(location, '/'); at >= 0 {
		location, name = location[:at], location[at+1:]
	}
	if hasQuery {
		location += "?" + query
	}
	return bucketScheme + location, name
}

// At splits a file address as Split does, and returns the opened store and the file name.
func At(address string, buckets OpenBucket) (in Store, name string, err error) {
	location, name := Split(address)
	// A unique writer ID per call ensures that cleanup never removes another writer's temporary file.
	in, err = Open(location, Options{FS: vfs.OS(), Buckets: buckets, Writer: strings.ToLower(rand.Text()[:8])})
	return in, name, err
}
