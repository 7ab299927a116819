//go:build nos3

package store

import "errors"

func openBucket(string, Options) (Store, error) {
	return nil, errors.New("this program was built without the library for buckets (build tag nos3)")
}
