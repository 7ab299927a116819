//go:build nos3

package store

import "errors"

func openBucket(string, Options) (Store, error) {
	return nil, errors.New("this binary was built without S3 support (build tag nos3)")
}
