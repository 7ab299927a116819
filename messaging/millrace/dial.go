package millrace

import (
	"context"
	"crypto/x509"
	"errors"
	"net"
	"time"

	"github.com/redis/go-redis/v9"
)

// hookDials wraps the connections of a client, and keeps it from logging failed connection attempts.
// go-redis writes a line to stderr for each attempt, whereas package
// messaging logs an outage once. A cluster client has one client per node.
func hookDials(c redis.UniversalClient, l *links) {
	switch c := c.(type) {
	case *redis.ClusterClient:
		c.OnNewNode(func(node *redis.Client) { node.AddHook(quietDial{l}) })
	case *redis.Ring:
		c.OnNewNode(func(node *redis.Client) { node.AddHook(quietDial{l}) })
	case *redis.Client:
		if o := c.Options(); o.ClientSideCache != nil || o.ClientSideCacheConfig != nil {
			l = nil // the cache inspects the connections for invalidations
		}
		c.AddHook(quietDial{l})
	default:
		c.AddHook(quietDial{l})
	}
}

// quietDial is a redis.Hook that keeps go-redis from logging a dial error. It returns a connection on which every read and write fails
// with that error.
type quietDial struct{ links *links }

func (q quietDial) DialHook(dial redis.DialHook) redis.DialHook {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		nc, err := dial(ctx, network, addr)
		if err != nil {
			return unconnected{err}, nil
		}
		return q.links.wrap(nc), nil
	}
}

func (quietDial) ProcessHook(next redis.ProcessHook) redis.ProcessHook { return next }

func (quietDial) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

// isRejectedCertificate reports whether a dial has failed to verify the server. go-redis removes the
// tls.CertificateVerificationError that wraps these errors.
func isRejectedCertificate(err error) bool {
	return err != nil && (errors.As(err, new(x509.HostnameError)) || errors.As(err, new(x509.UnknownAuthorityError)) ||
		errors.As(err, new(x509.CertificateInvalidError)))
}

// unconnected is a net.Conn that returns the error of its dial.
type unconnected struct{ err error }

func (u unconnected) Read([]byte) (int, error)       { return 0, u.err }
func (u unconnected) Write([]byte) (int, error)      { return 0, u.err }
func (unconnected) Close() error                     { return nil }
func (unconnected) LocalAddr() net.Addr              { return &net.TCPAddr{} }
func (unconnected) RemoteAddr() net.Addr             { return &net.TCPAddr{} }
func (unconnected) SetDeadline(time.Time) error      { return nil }
func (unconnected) SetReadDeadline(time.Time) error  { return nil }
func (unconnected) SetWriteDeadline(time.Time) error { return nil }
