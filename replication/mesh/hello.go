package mesh

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// Identity identifies a node and one of its processes.
type Identity struct {
	// Node is the node ID. Boot increases with each start from the node's data directory; it is 0 if there is no directory yet.
	Node, Boot uint64
	// Instance is a random number that the mesh generates for its process. Two processes with the same Boot but a different Instance
	// run on copies of one data directory.
	Instance uint64
	// Cluster is the cluster ID, or empty if the node has not joined a cluster yet.
	Cluster string
	// Addr is the address of the node's listener.
	Addr string
}

// purpose is what a connection is used for. The dialling side declares it in its hello.
type purpose uint8

const (
	forMessages  purpose = 1 + iota // ordered messages, from the dialling side to the other
	forCalls                        // the dialling side's requests, and their responses
	_                               // version 2 had connections for each Raft group
	forSnapshots                    // one snapshot of a Raft group; compressed towards the accepting side
	forExpress                      // the lane for the Raft requests of all groups, as long as they are small
	forBulk                         // the lane for the appends that exceed the budget of the express lane
)

func (p purpose) String() string {
	switch p {
	case forMessages:
		return "messages"
	case forCalls:
		return "calls"
	case forSnapshots:
		return "snapshots"
	case forExpress:
		return "express lane"
	case forBulk:
		return "bulk lane"
	}
	return fmt.Sprintf("purpose %d", uint8(p))
}

const (
	magic        = "millrace"
	nonceSize    = 32
	prefixSize   = len(magic) + 2 + 2 + 8
	maxHelloBody = 1024
	maxCluster   = 255
	maxAddr      = 255
)

// hello is the first message of each side.
type hello struct {
	Identity
	version uint16
	nonce   [nonceSize]byte
	purpose purpose // 0 from the accepting side
	group   uint32  // the Raft group; the accepting side instead sends its newest protocol version, or 0 if that equals version

	// raw is the wire encoding, over which the handshake's HMACs are computed.
	raw []byte
}

var (
	errNotMesh   = errors.New("the peer is not a Millrace node")
	errHello     = errors.New("malformed handshake message")
	errNameSizes = fmt.Errorf("cluster ID or address exceeds %d bytes", maxAddr)
)

// encode fills raw.
func (h *hello) encode() error {
	if len(h.Cluster) > maxCluster || len(h.Addr) > maxAddr {
		return errNameSizes
	}
	body := make([]byte, 0, 64+len(h.Cluster)+len(h.Addr))
	body = binary.LittleEndian.AppendUint64(body, h.Boot)
	body = binary.LittleEndian.AppendUint64(body, h.Instance)
	body = append(body, h.nonce[:]...)
	body = append(body, byte(h.purpose))
	body = binary.LittleEndian.AppendUint32(body, h.group)
	body = append(append(body, byte(len(h.Cluster))), h.Cluster...)
	body = append(append(body, byte(len(h.Addr))), h.Addr...)

	raw := append(make([]byte, 0, prefixSize+len(body)), magic...)
	raw = binary.LittleEndian.AppendUint16(raw, h.version)
	raw = binary.LittleEndian.AppendUint16(raw, uint16(len(body)))
	raw = binary.LittleEndian.AppendUint64(raw, h.Node)
	h.raw = append(raw, body...)
	return nil
}

// readHello reads the other side's hello. newest is this side's newest version. If the hello's version is unsupported, only version
// and node are set: they have the same position in every version.
func readHello(r io.Reader, newest uint16) (hello, error) {
	prefix := make([]byte, prefixSize)
	if _, err := io.ReadFull(r, prefix); err != nil {
		return hello{}, err
	}
	if string(prefix[:len(magic)]) != magic {
		return hello{}, errNotMesh
	}
	rest := prefix[len(magic):]
	h := hello{version: binary.LittleEndian.Uint16(rest)}
	size := int(binary.LittleEndian.Uint16(rest[2:]))
	h.Node = binary.LittleEndian.Uint64(rest[4:])
	if size > maxHelloBody {
		return hello{}, errHello
	}
	h.raw = append(prefix, make([]byte, size)...)
	if _, err := io.ReadFull(r, h.raw[prefixSize:]); err != nil {
		return hello{}, err
	}
	if !speaks(newest, h.version) {
		return h, nil
	}
	return h, h.decode(h.raw[prefixSize:])
}

func (h *hello) decode(body []byte) error {
	const fixed = 8 + 8 + nonceSize + 1 + 4
	if len(body) < fixed {
		return errHello
	}
	h.Boot = binary.LittleEndian.Uint64(body)
	h.Instance = binary.LittleEndian.Uint64(body[8:])
	copy(h.nonce[:], body[16:])
	h.purpose = purpose(body[16+nonceSize])
	h.group = binary.LittleEndian.Uint32(body[16+nonceSize+1:])
	cluster, body, ok := cutText(body[fixed:])
	if !ok {
		return errHello
	}
	addr, body, ok := cutText(body)
	if !ok || len(body) > 0 {
		return errHello
	}
	h.Cluster, h.Addr = cluster, addr
	return nil
}

// cutText splits a length-prefixed string off the front of body.
func cutText(body []byte) (text string, rest []byte, ok bool) {
	if len(body) == 0 || len(body)-1 < int(body[0]) {
		return "", nil, false
	}
	size := int(body[0])
	return string(body[1 : 1+size]), body[1+size:], true
}
