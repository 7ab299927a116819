package mesh

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
)

// speaker returns a party with the given newest version.
func speaker(node uint64, version uint16) party {
	return party{self: Identity{Node: node, Boot: 1, Cluster: "c"}, secret: []byte("s"), version: version}
}

// An attacker claims that a node of version 4 supports only version 3. The dialling side redials in version 3, and then detects the
// downgrade.
func TestDowngradeIsNoticed(t *testing.T) {
	forged, err := speaker(2, 3).hello(3, 0, 0)
	if err != nil {
		t.Fatal(err)
	}
	_, err = speaker(1, 4).dial(&script{Reader: strings.NewReader(string(forged.raw))}, 4, 2, forCalls, 0)
	var older *olderError
	if !errors.As(err, &older) || older.version != 3 {
		t.Fatalf("the forged hello brings %v", err)
	}
	for name, row := range map[string]struct {
		between func(hello []byte) // modifies the hello of the accepting side
		dials   string             // the error of the dialling side
		accepts string
	}{
		"as it was said":  {func([]byte) {}, "but it supports version 4", "but it supports version 4"},
		"with a lie more": {withoutNewest, "different cluster secrets", "different cluster secrets"},
	} {
		t.Run(name, func(t *testing.T) {
			dials, accepts := handshakeThrough(t, row.between)
			if dials == nil || !strings.Contains(dials.Error(), row.dials) {
				t.Errorf("the dialling side: %v", dials)
			}
			if accepts == nil || !strings.Contains(accepts.Error(), row.accepts) {
				t.Errorf("the accepting side: %v", accepts)
			}
		})
	}
}

// withoutNewest removes the newest version from a hello.
func withoutNewest(hello []byte) {
	binary.LittleEndian.PutUint32(hello[prefixSize+8+8+nonceSize+1:], 0)
}

// handshakeThrough runs a version 3 handshake through a man in the middle, between two sides that support version 4, and returns both
// results.
func handshakeThrough(t *testing.T, between func(hello []byte)) (dials, accepts error) {
	t.Helper()
	near, left := net.Pipe()
	right, far := net.Pipe()
	done := make(chan error, 1)
	go func() {
		_, err := speaker(2, 4).accept(far, func(hello) error { return nil })
		_ = far.Close()
		done <- err
	}()
	forwarded := make(chan struct{}, 2)
	go func() {
		_, _ = io.Copy(right, left)
		forwarded <- struct{}{}
	}()
	go func() {
		hello := make([]byte, 1024)
		n, _ := right.Read(hello)
		between(hello[:n])
		_, _ = left.Write(hello[:n])
		_, _ = io.Copy(left, right)
		_ = left.Close()
		forwarded <- struct{}{}
	}()
	_, dials = speaker(1, 4).dial(near, 3, 2, forCalls, 0)
	accepts = <-done
	for _, c := range []net.Conn{near, left, right} {
		_ = c.Close()
	}
	<-forwarded
	<-forwarded
	return dials, accepts
}
