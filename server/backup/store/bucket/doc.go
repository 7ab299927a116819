// Package bucket implements store.Store for an S3-compatible bucket. Pass Open to package store, which adds the timeouts, and
// whose tests check the same contract for directories and buckets.
//
// Imported by server and cmd/millrace. It is the only importer of minio-go.
package bucket
