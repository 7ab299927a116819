package bucket

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/millrace-io/millrace/server/backup/store"
)

// bucket is a bucket of an S3-compatible store, or the part of it below a prefix.
type bucket struct {
	client       minio.Core
	name, prefix string
	strict       bool
}

// Open opens an address of the form s3://bucket/prefix?endpoint=host:port&region=name&credentials=role.
func Open(location string, o store.Options) (store.Store, error) {
	u, err := url.Parse(location)
	if err != nil {
		return nil, err
	}
	query := u.Query()
	for name := range query {
		if !slices.Contains([]string{"endpoint", "region", "credentials"}, name) {
			return nil, fmt.Errorf("%s: unknown option %s; valid options are endpoint, region and credentials", location, name)
		}
	}
	if u.Host == "" {
		return nil, fmt.Errorf("%s has no bucket name: expected s3://bucket/prefix", location)
	}
	from, err := credentialsFrom(query.Get("credentials"))
	if err != nil {
		return nil, err
	}
	host, plain := endpointOf(query.Get("endpoint"))
	transport, err := minio.DefaultTransport(!plain)
	if err != nil {
		return nil, err
	}
	client, err := minio.New(host, &minio.Options{Creds: from, Secure: !plain, Region: query.Get("region"), Transport: store.Transport(transport)})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", location, err)
	}
	prefix := strings.Trim(strings.TrimRight(u.Path, "/")+"/"+o.Below, "/")
	if prefix != "" {
		prefix += "/"
	}
	return &bucket{client: minio.Core{Client: client}, name: u.Host, prefix: prefix, strict: o.Strict}, nil
}

// endpointOf returns the host and port of a store, and whether to use plain HTTP: for loopback hosts and for http:// endpoints.
func endpointOf(endpoint string) (host string, plain bool) {
	if endpoint == "" {
		return "s3.amazonaws.com", false
	}
	host, plain = strings.CutPrefix(endpoint, "http://")
	if plain {
		return strings.TrimSuffix(host, "/"), true
	}
	if host, said := strings.CutPrefix(endpoint, "https://"); said {
		return strings.TrimSuffix(host, "/"), false
	}
	name, _, err := net.SplitHostPort(endpoint)
	if err != nil {
		name = endpoint
	}
	return endpoint, name == "localhost" || net.ParseIP(name).IsLoopback()
}

// credentialsFrom returns the credential provider: the environment and the user's files, or the machine's cloud role. Resolving the
// role requires a request to the cloud provider, so it is opt-in.
func credentialsFrom(name string) (*credentials.Credentials, error) {
	switch name {
	case "":
		return credentials.NewChainCredentials([]credentials.Provider{
			&credentials.EnvAWS{}, &credentials.EnvMinio{}, &credentials.FileAWSCredentials{}, &credentials.FileMinioClient{},
		}), nil
	case "role":
		return credentials.NewIAM(""), nil
	}
	return nil, fmt.Errorf("invalid credentials=%s: use role, or omit the option to read credentials from the environment or from files", name)
}

func (b *bucket) List(ctx context.Context, after string) (files []store.File, err error) {
	ctx, cancel := context.WithCancel(ctx) // ends the listing after an error
	defer cancel()
	options := minio.ListObjectsOptions{Prefix: b.prefix}
	if after != "" {
		options.StartAfter = b.prefix + after
	}
	for o := range b.client.ListObjectsIter(ctx, b.name, options) {
		if o.Err != nil {
			return nil, b.explain("", o.Err)
		}
		if name := strings.TrimPrefix(o.Key, b.prefix); name > after && !strings.HasSuffix(name, "/") {
			files = append(files, store.File{Name: name, Bytes: o.Size, Written: o.LastModified})
		}
	}
	if ctx.Err() != nil { // minio-go ends the listing without an error
		return nil, b.explain("", context.Cause(ctx))
	}
	return files, nil
}

func (b *bucket) Open(ctx context.Context, name string) (store.Reader, error) {
	o, info, _, err := b.client.GetObject(ctx, b.name, b.prefix+name, minio.GetObjectOptions{}) // a single request returns both the body and the size
	if err != nil {
		return nil, b.explain(name, err)
	}
	return object{o, info.Size}, nil
}

// object is an open file in a bucket.
type object struct {
	io.ReadCloser
	size int64
}

// Size implements store.Reader.
func (o object) Size() int64 { return o.size }

func (b *bucket) Remove(ctx context.Context, name string) error {
	return b.explain(name, b.client.RemoveObject(ctx, b.name, b.prefix+name, minio.RemoveObjectOptions{}))
}

// explain adds the file's address to an error, and maps S3 errors to the fs errors that a directory would return.
func (b *bucket) explain(name string, err error) error {
	if err == nil {
		return nil
	}
	path := "s3://" + b.name + "/" + b.prefix + name
	var answer minio.ErrorResponse
	if errors.As(err, &answer) {
		switch answer.Code {
		case minio.PreconditionFailed:
			err = fs.ErrExist
		case minio.NoSuchKey:
			err = fs.ErrNotExist
		}
	}
	return fmt.Errorf("%s: %w", path, err)
}
