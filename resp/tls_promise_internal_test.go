package resp

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/certtest"
)

// halting is a connection whose reads can time out before any byte.
type halting struct {
	net.Conn
	rnd *rand.Rand
}

func (h *halting) Read(p []byte) (int, error) {
	if h.rnd.IntN(2) == 0 {
		return 0, os.ErrDeadlineExceeded
	}
	return h.Conn.Read(p[:1+h.rnd.IntN(min(len(p), 2000))])
}

// TestTLSReadResumesAfterTimeout checks the guarantee that tlsSocket relies on: a read that timed out can be retried, at any byte of a
// record. If this test fails with a new Go release, connections will break under load: set "listener: redcon" as a workaround.
func TestTLSReadResumesAfterTimeout(t *testing.T) {
	ca := certtest.New(t)
	ca.Sign("node", nil)
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		t.Run(tls.VersionName(version), func(t *testing.T) {
			near, far := net.Pipe()
			below := &carrier{near}
			server := tls.Server(below, ca.Config("node"))
			trusts := ca.Config("")
			trusts.ServerName, trusts.MaxVersion = "127.0.0.1", version
			client := tls.Client(far, trusts)
			sent := make([]byte, 1<<20)
			seed := rand.Uint64()
			rnd := rand.New(rand.NewPCG(seed, 0))
			for i := range sent {
				sent[i] = byte(rnd.Uint32())
			}
			go func() {
				for rest := sent; len(rest) > 0; {
					n := min(len(rest), 1+rand.IntN(40000))
					if _, err := client.Write(rest[:n]); err != nil {
						t.Error(err)
					}
					rest = rest[n:]
				}
				client.Close()
			}()
			if err := server.Handshake(); err != nil {
				t.Fatal(err)
			}
			below.Conn = &halting{near, rnd}
			got, err := readPatiently(server)
			if err != nil || !bytes.Equal(got, sent) {
				t.Errorf("seed %d: got %d bytes (%v), want %d", seed, len(got), err, len(sent))
			}
		})
	}
}

// readPatiently reads to EOF, retrying after each timeout.
func readPatiently(r io.Reader) (got []byte, err error) {
	p := make([]byte, 10000)
	for {
		n, err := r.Read(p)
		got = append(got, p[:n]...)
		switch {
		case errors.Is(err, io.EOF):
			return got, nil
		case err != nil && !errors.Is(err, os.ErrDeadlineExceeded):
			return got, fmt.Errorf("after %d bytes: %w", len(got), err)
		}
	}
}
