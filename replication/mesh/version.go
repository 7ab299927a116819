package mesh

import (
	"errors"
	"fmt"
)

const (
	// protocol is the version of the protocol between nodes. See doc.go for how to raise it.
	protocol = 3
	// firstProtocol is the oldest supported version.
	firstProtocol = 3
)

// VersionError is the error of a handshake between two nodes without a common protocol version. It is not a *RefusedError, so that it
// only closes the connection: the peer's version is unauthenticated, and the peer may be upgraded next.
type VersionError struct {
	node, other         uint64 // this node, and the other one
	speaks, otherSpeaks uint16 // the newest version of each node, as far as known
}

func (e *VersionError) Error() string {
	return fmt.Sprintf("cluster protocol version mismatch: node %016x uses version %d, node %016x uses version %d; "+
		"first upgrade the older nodes to the release before the newer one",
		e.node, e.speaks, e.other, e.otherSpeaks)
}

// IsOlder reports whether the peer claims to be a given node, and has the older version.
func (e *VersionError) IsOlder(node uint64) bool { return e.other == node && e.otherSpeaks < e.speaks }

// errNewer ends a handshake whose dialling side uses the next version. That side also supports this version, and redials.
var errNewer = errors.New("the peer uses a newer protocol version, and is expected to reconnect with this one")

// olderError reports to the dialling side that the peer supports only the previous version.
type olderError struct{ version uint16 }

func (e *olderError) Error() string {
	return fmt.Sprintf("the peer uses protocol version %d", e.version)
}

// speaks reports whether a side whose newest version is newest supports version. A side supports its newest version and the previous
// one.
func speaks(newest, version uint16) bool {
	return version == newest || version+1 == newest && version >= firstProtocol
}

// inCommonVersion calls dial with this node's protocol version. If the peer supports only the previous version, it calls dial again
// with that version.
func (m *Mesh) inCommonVersion(dial func(version uint16) error) error {
	err := dial(m.options.version)
	var older *olderError
	if errors.As(err, &older) {
		return dial(older.version)
	}
	return err
}

// checkReplyVersion returns an error unless the peer replied in the version of the dialling side's hello.
func (p party) checkReplyVersion(version uint16, h hello) error {
	switch {
	case h.version == version:
		return nil
	case version == p.version && h.version < version && speaks(p.version, h.version):
		return &olderError{h.version}
	}
	return p.otherVersion(h)
}

// checkDialVersion returns an error unless this side supports the version in which it was dialled.
func (p party) checkDialVersion(h hello) error {
	switch {
	case speaks(p.version, h.version):
		return nil
	case speaks(h.version, p.version):
		return errNewer
	}
	return p.otherVersion(h)
}

func (p party) otherVersion(h hello) error {
	return &VersionError{node: p.self.Node, other: h.Node, speaks: p.version, otherSpeaks: h.version}
}

// checkNewest protects the dialling side against a downgrade attack. The accepting side declares in its hello if it supports a newer
// version, and the handshake's HMACs cover the hello.
func (p party) checkNewest(version uint16, h hello) error {
	if version < p.version && h.newest() >= uint32(p.version) {
		return refuse("possible protocol downgrade: node %016x was told that node %016x supports at most cluster protocol version %d, "+
			"but it supports version %d",
			p.self.Node, h.Node, version, h.newest())
	}
	return nil
}

// newest returns the newest version that the accepting side supports.
func (h hello) newest() uint32 { return max(uint32(h.version), h.group) }
