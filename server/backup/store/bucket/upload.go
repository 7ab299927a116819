package bucket

import (
	"bytes"
	"context"
	"crypto/md5"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/millrace-io/millrace/server/backup/store"
)

const (
	// partBytes is the size of the first parts of a multipart upload. A part stays in memory until it is uploaded.
	partBytes = 32 << 20
	// multipartFrom is the size from which a file is uploaded in parts.
	multipartFrom = 16 << 20
	// maxSingleUpload is the largest file that one request can upload.
	maxSingleUpload = 5 << 30
	// abortWithin bounds the time to delete the parts of a failed upload, because node shutdown waits for that.
	abortWithin = 3 * time.Second
	// uploadTagKey is the metadata key that identifies the upload that created a file.
	uploadTagKey = "Millrace-Upload"
)

// Write uploads a small file with one request, and a large one in parts. The library retries failed requests.
func (b *bucket) Write(ctx context.Context, name string, from io.Reader) (size int64, err error) {
	key, tag := b.prefix+name, rand.Text()
	options := minio.PutObjectOptions{ContentType: "application/octet-stream", UserMetadata: map[string]string{uploadTagKey: tag}}
	var first bytes.Buffer
	whole := int64(multipartFrom)
	if b.strict { // some stores check the condition of a multipart upload too early, or not at all
		whole = maxSingleUpload
	}
	size, err = io.CopyN(&first, from, whole)
	switch err {
	case nil:
		size, err = b.writeParts(ctx, key, options, io.MultiReader(&first, from))
	case io.EOF: // compare with ==, because a wrapped io.EOF is a read error, not the end of the data
		err = b.writeWhole(ctx, key, options, first.Bytes())
	}
	if err != nil {
		return 0, b.explain(name, err)
	}
	return size, nil
}

func (b *bucket) writeWhole(ctx context.Context, key string, options minio.PutObjectOptions, file []byte) error {
	options.DisableContentSha256 = true // the request already carries a Content-MD5 checksum
	err := b.createIfAbsent(ctx, key, options, func(options minio.PutObjectOptions) error {
		_, err := b.client.PutObject(ctx, b.name, key, bytes.NewReader(file), int64(len(file)), checksumOf(file), "", options)
		return err
	})
	if err == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortWithin)
	defer cancel()
	if b.hasUploadTag(ctx, key, options) { // the upload succeeded, and only its response was lost
		return nil
	}
	return err
}

func (b *bucket) writeParts(ctx context.Context, key string, options minio.PutObjectOptions, from io.Reader) (size int64, err error) {
	id, err := b.client.NewMultipartUpload(ctx, b.name, key, options)
	if err != nil {
		return 0, err
	}
	parts, size, err := b.upload(ctx, key, id, from)
	whole := err == nil
	if whole {
		// If-None-Match must be sent with this request, which creates the file. Client.PutObject would add it to the first request,
		// where AWS ignores it.
		err = b.createIfAbsent(ctx, key, minio.PutObjectOptions{}, func(options minio.PutObjectOptions) error {
			_, err := b.client.CompleteMultipartUpload(ctx, b.name, key, id, parts, options)
			return err
		})
	}
	if err == nil {
		return size, nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortWithin)
	defer cancel()
	_ = b.client.AbortMultipartUpload(ctx, b.name, key, id) // ignore a failure to abort: err already holds the cause
	// The upload may have completed although its response was lost. After the abort, the file either exists permanently or never will.
	if whole && b.hasUploadTag(ctx, key, options) {
		return size, nil
	}
	return 0, err
}

// checksumOf returns the Content-MD5 value, which a bucket with Object Lock requires.
func checksumOf(b []byte) string {
	sum := md5.Sum(b)
	return base64.StdEncoding.EncodeToString(sum[:])
}

// partSize returns the size of the part that follows the given number of parts. A file has at most
// 10,000 parts and its size is not known in advance, so later parts grow until 5 TiB fit. Cloudflare
// R2 requires equal parts, which the first 156 GiB have.
func partSize(uploaded int) int64 {
	const constantParts, doubleEvery, maxDoublings = 5000, 400, 6
	if uploaded < constantParts {
		return partBytes
	}
	return partBytes << min(1+(uploaded-constantParts)/doubleEvery, maxDoublings)
}

func (b *bucket) upload(ctx context.Context, key, id string, from io.Reader) (parts []minio.CompletePart, size int64, err error) {
	var part bytes.Buffer
	for {
		part.Reset()
		limit := partSize(len(parts))
		part.Grow(int(limit) + bytes.MinRead) // Buffer needs this much spare capacity to detect EOF
		n, ended := io.CopyN(&part, from, limit)
		if ended != nil && ended != io.EOF { // a wrapped io.EOF is a read error, not the end of the data
			return nil, 0, ended
		}
		if n > 0 || len(parts) == 0 {
			sent, err := b.client.PutObjectPart(ctx, b.name, key, id, len(parts)+1, bytes.NewReader(part.Bytes()), n,
				minio.PutObjectPartOptions{Md5Base64: checksumOf(part.Bytes())})
			if err != nil {
				return nil, 0, err
			}
			parts, size = append(parts, minio.CompletePart{PartNumber: sent.PartNumber, ETag: sent.ETag}), size+n
		}
		if ended != nil {
			return parts, size, nil
		}
	}
}

// createIfAbsent calls create to create a file, unless the name is taken.
func (b *bucket) createIfAbsent(ctx context.Context, key string, options minio.PutObjectOptions, create func(minio.PutObjectOptions) error) error {
	free := options
	free.SetMatchETagExcept("*")
	err := create(free)
	var answer minio.ErrorResponse
	if !errors.As(err, &answer) || answer.StatusCode != http.StatusNotImplemented && answer.Code != minio.NotImplemented {
		return err
	}
	if b.strict {
		return fmt.Errorf("%w: If-None-Match is not implemented", store.ErrOverwrites)
	}
	// The store does not support conditional writes. If two writers check at the same time, the later file wins.
	_, err = b.client.StatObject(ctx, b.name, key, minio.StatObjectOptions{})
	switch {
	case err == nil:
		return fs.ErrExist
	case minio.ToErrorResponse(err).Code != minio.NoSuchKey:
		return err
	}
	return create(options)
}

// hasUploadTag reports whether the file at key was created by the upload with these options.
func (b *bucket) hasUploadTag(ctx context.Context, key string, options minio.PutObjectOptions) bool {
	info, err := b.client.StatObject(ctx, b.name, key, minio.StatObjectOptions{})
	return err == nil && info.UserMetadata[uploadTagKey] == options.UserMetadata[uploadTagKey]
}
