package resp

import (
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/internal/testing/certtest"
)

// pipeListener accepts the server ends of pipes. It is for timer tests, which cannot use sockets.
type pipeListener struct {
	inProcessListener
}

func (l *pipeListener) dial(t *testing.T) net.Conn {
	t.Helper()
	served, client := net.Pipe()
	select {
	case l.dialed <- served:
	case <-time.After(time.Hour):
		t.Fatal("not accepted")
	}
	return client
}

// inBubble runs test with a TLS listener in a synctest bubble.
func inBubble(t *testing.T, test func(t *testing.T, ln *pipeListener, l *tlsListener)) {
	ca := certtest.New(t)
	ca.Sign("node", nil)
	config := ca.Config("node")
	synctest.Test(t, func(t *testing.T) {
		ln := &pipeListener{inProcessListener{dialed: make(chan net.Conn), closed: make(chan struct{})}}
		l := newTLSListener(ln, func() *tls.Config { return config }, func() int { return maxHandshakes }, new(handshakeCounts), slog.New(slog.DiscardHandler))
		done := make(chan struct{})
		go func() {
			defer close(done)
			l.run()
		}()
		test(t, ln, l)
		l.Close()
		<-done
	})
}

// timeHandshake performs a client handshake, checks that Accept returns the connection, and returns the time taken.
func timeHandshake(t *testing.T, ln *pipeListener, l *tlsListener) (took time.Duration) {
	t.Helper()
	began := time.Now()
	client := tls.Client(ln.dial(t), &tls.Config{InsecureSkipVerify: true})
	go client.Handshake()
	nc, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	took = time.Since(began)
	go io.Copy(io.Discard, client)
	nc.Close()
	client.Close()
	return took
}

func TestSilentClientsAreEvicted(t *testing.T) {
	inBubble(t, func(t *testing.T, ln *pipeListener, l *tlsListener) {
		var silent []net.Conn
		for range maxHandshakes {
			silent = append(silent, ln.dial(t))
			synctest.Wait()
			time.Sleep(time.Microsecond) // so that one client has waited longest
		}
		if took := timeHandshake(t, ln, l); took > silentFor {
			t.Errorf("one more client waited %v behind %d silent ones", took, maxHandshakes)
		}
		silent[0].SetReadDeadline(time.Now().Add(time.Nanosecond))
		if _, err := silent[0].Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Errorf("the client that was silent longest: %v", err)
		}
		silent[1].SetReadDeadline(time.Now().Add(time.Nanosecond))
		if _, err := silent[1].Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("the next client: %v", err)
		}
	})
}

func TestSilentClientIsClosed(t *testing.T) {
	inBubble(t, func(t *testing.T, ln *pipeListener, l *tlsListener) {
		began, silent := time.Now(), ln.dial(t)
		if _, err := silent.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Errorf("got %v", err)
		}
		if took := time.Since(began); took != handshakeTimeout {
			t.Errorf("closed after %v", took)
		}
		synctest.Wait()
		if done, failed := l.counts.done.Load(), l.counts.failed.Load(); done != 0 || failed != 1 {
			t.Errorf("counted %d handshakes and %d that failed", done, failed)
		}
	})
}

func TestHandshakeEndsWithItsListener(t *testing.T) {
	inBubble(t, func(t *testing.T, ln *pipeListener, l *tlsListener) {
		silent := ln.dial(t)
		synctest.Wait()
		began := time.Now()
		l.Close()
		if _, err := silent.Read(make([]byte, 1)); !errors.Is(err, io.EOF) || time.Since(began) != 0 {
			t.Errorf("got %v after %v", err, time.Since(began))
		}
	})
}

func TestAcceptedClientOutlivesTheListener(t *testing.T) {
	for range 50 { // the handshake's goroutine races with closing the listener
		inBubble(t, func(t *testing.T, ln *pipeListener, l *tlsListener) {
			client := tls.Client(ln.dial(t), &tls.Config{InsecureSkipVerify: true})
			defer client.Close()
			go client.Handshake()
			synctest.Wait()
			nc, err := l.Accept()
			if err != nil {
				t.Fatal(err)
			}
			defer nc.Close()
			l.Close()
			go io.WriteString(nc, "+OK\r\n")
			if _, err := io.ReadFull(client, make([]byte, 5)); err != nil {
				t.Fatalf("the reply is lost: %v", err)
			}
		})
	}
}
