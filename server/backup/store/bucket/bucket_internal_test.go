package bucket

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/backup/store"
)

func TestEndpoints(t *testing.T) {
	for _, row := range []struct {
		endpoint, host string
		plain          bool
	}{
		{"", "s3.amazonaws.com", false},
		{"minio.example:9000", "minio.example:9000", false},
		{"https://minio.example/", "minio.example", false},
		{"http://10.0.0.5:9000", "10.0.0.5:9000", true},
		{"10.0.0.5:9000", "10.0.0.5:9000", false},
		{"127.0.0.1:9000", "127.0.0.1:9000", true},
		{"[::1]:9000", "[::1]:9000", true},
		{"localhost", "localhost", true},
		{"https://localhost:9000", "localhost:9000", false},
	} {
		if host, plain := endpointOf(row.endpoint); host != row.host || plain != row.plain {
			t.Errorf("%s: %s, plain %t", row.endpoint, host, plain)
		}
	}
}

func TestWrongAddressesOfBuckets(t *testing.T) {
	for location, want := range map[string]string{
		"s3://": "has no bucket name", "s3:///directory": "has no bucket name", "s3://b?endpiont=x": "unknown option endpiont", "s3://b?credentials=x": "invalid credentials=x: use role",
		"s3://b?endpoint=a/b": "s3://b",
	} {
		if _, err := Open(location, store.Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", location, err)
		}
	}
}

// slow is a store that accepts one megabyte of a file or part every 50 seconds, and stalls after the given number of megabytes.
type slow struct{ stalls int }

func (s slow) RoundTrip(r *http.Request) (*http.Response, error) {
	answer, header := "", http.Header{}
	switch q := r.URL.Query(); {
	case q.Has("uploads"):
		answer = "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>"
	case r.Method == http.MethodPut:
		header.Set("ETag", `"a"`)
		for i := 0; ; i++ {
			if i == s.stalls {
				<-r.Context().Done()
				return nil, r.Context().Err()
			}
			if _, err := io.CopyN(io.Discard, r.Body, 1<<20); err != nil {
				break
			}
			time.Sleep(50 * time.Second)
		}
	case r.Method == http.MethodPost:
		answer = "<CompleteMultipartUploadResult><Bucket>bucket</Bucket></CompleteMultipartUploadResult>"
	}
	return &http.Response{StatusCode: http.StatusOK, Header: header, Body: io.NopCloser(strings.NewReader(answer)), Request: r}, nil
}

// A stalled upload must be aborted, because a backup pins node memory during the upload.
func TestStalledUploadIsGivenUp(t *testing.T) {
	for _, row := range []struct {
		megabytes, stalls int
		err               error
		took              time.Duration
	}{{10, 99, nil, 500 * time.Second}, {10, 3, store.ErrStalled, 160 * time.Second}, {20, 99, nil, 1000 * time.Second}, {20, 3, store.ErrStalled, 160 * time.Second}} {
		synctest.Test(t, func(t *testing.T) {
			client, err := minio.New("127.0.0.1:1", &minio.Options{
				Creds: credentials.NewStaticV4("key", "secret", ""), Region: "us-east-1", Transport: store.Transport(slow{row.stalls}),
			})
			if err != nil {
				t.Fatal(err)
			}
			open := func(string, store.Options) (store.Store, error) {
				return &bucket{client: minio.Core{Client: client}, name: "bucket"}, nil
			}
			began, b := time.Now(), must.Get(store.Open("s3://bucket", store.Options{Buckets: open}))(t)
			_, err = b.Write(t.Context(), "a", bytes.NewReader(make([]byte, row.megabytes<<20)))
			if took := time.Since(began); !errors.Is(err, row.err) || took != row.took {
				t.Errorf("stalled after %d MB: %v after %v, want %v after %v", row.stalls, err, took, row.err, row.took)
			}
		})
	}
}

// endless is a store whose listing always has a further page. It calls served for each page.
type endless struct{ served func() }

func (e endless) RoundTrip(r *http.Request) (*http.Response, error) {
	const page = "<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>a</NextContinuationToken>" +
		"<Contents><Key>a</Key></Contents></ListBucketResult>"
	e.served()
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(page)), Request: r}, nil
}

// A partial listing would pass for an archive that lacks files.
func TestCanceledListingFails(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	client := must.Get(minio.New("127.0.0.1:1", &minio.Options{
		Creds: credentials.NewStaticV4("key", "secret", ""), Region: "us-east-1", Transport: endless{cancel},
	}))(t)
	b := &bucket{client: minio.Core{Client: client}, name: "bucket"}

	for _, when := range []string{"between two pages", "before the first page"} {
		if files, err := b.List(ctx, ""); !errors.Is(err, context.Canceled) {
			t.Errorf("canceled %s: got %v, %v, want the context's error", when, files, err)
		}
	}
}

// S3 accepts 10,000 parts of up to 5 GiB, and objects of up to 5 TiB.
func TestPartsHoldTheLargestObject(t *testing.T) {
	var total int64
	for uploaded := range 10_000 {
		size := partSize(uploaded)
		if size > min(maxSingleUpload, max(partBytes, total/400)) {
			t.Fatalf("a part of %d bytes follows %d bytes", size, total)
		}
		if total < 10_000*16<<20 && size != partSize(0) { // 0.4.0 could upload this much to Cloudflare R2
			t.Fatalf("the part size changes after %d GiB", total>>30)
		}
		total += size
	}
	if total < 5<<40 {
		t.Errorf("the parts hold %d GiB", total>>30)
	}
}
