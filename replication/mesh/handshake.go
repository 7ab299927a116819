package mesh

import (
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"
)

// verdict is the last message of each side in the handshake: it accepts or rejects the peer. A rejection carries a reason.
type verdict uint8

const (
	accepted verdict = iota // carries a proof that the sender knows the secret
	refused                 // both sides log the reason
	notNow                  // the requested service is not open here (yet)
	isCopy                  // another process runs as the dialling side's node; also carries a proof
	denied                  // the dialling side is authenticated but not admitted; also carries a proof
)

const (
	maxReason = 512
	// Each side includes a different label in its HMAC, which prevents reflection attacks.
	dialsLabel   = "millrace mesh: the dialling side"
	acceptsLabel = "millrace mesh: the accepting side"
	// HMAC labels for rejections that may terminate the rejected process. Only a node that knows the secret may cause that.
	copiedLabel = "millrace mesh: the accepting side knows another process: "
	deniedLabel = "millrace mesh: the accepting side does not let in: "
	proofSize   = sha256.Size
)

// RefusedError is the error of a handshake that either side has rejected. The reason names both sides.
type RefusedError struct {
	// ByPeer is true if the other side rejected the handshake. Reason is then the peer's text.
	ByPeer bool
	Reason string
	// NotNow marks a temporary rejection: the requested service is not open there yet.
	NotNow bool
	// TLS is true if one side rejects the other's certificate, or does not use TLS. The reason names no node, because the sides have
	// not identified themselves yet.
	TLS bool
	// Copied is true if another process runs as the rejected side's node, or was started after the rejected process.
	Copied bool

	// OtherCluster is true if the two sides belong to different clusters.
	OtherCluster bool
	// Proven is true if the other side rejected the handshake and proved that it knows the secret. Only such a rejection may have
	// effects beyond closing the connection.
	Proven bool

	proof []byte // the HMAC that the peer sent with its rejection
}

func (e *RefusedError) Error() string {
	if e.ByPeer {
		return "connection rejected by the peer: " + e.Reason
	}
	return "connection rejected: " + e.Reason
}

func refuse(format string, args ...any) error {
	return &RefusedError{Reason: fmt.Sprintf(format, args...)}
}

// party is one side of a handshake.
type party struct {
	self      Identity
	secret    []byte
	alternate []byte // see Options.AlternateSecret
	version   uint16 // the newest supported protocol version
}

func (p party) hello(version uint16, for_ purpose, group uint32) (hello, error) {
	h := hello{Identity: p.self, version: version, purpose: for_, group: group}
	if _, err := rand.Read(h.nonce[:]); err != nil {
		return h, err
	}
	return h, h.encode()
}

// dial runs the dialling side's handshake in a version that it supports. want is the expected peer, or 0 for any node.
func (p party) dial(rw io.ReadWriter, version uint16, want uint64, for_ purpose, group uint32) (Identity, error) {
	mine, err := p.hello(version, for_, group)
	if err != nil {
		return Identity{}, err
	}
	if _, err := rw.Write(mine.raw); err != nil {
		return Identity{}, err
	}
	theirs, err := readHello(rw, p.version)
	if err != nil {
		return Identity{}, err
	}
	if err := p.checkReplyVersion(version, theirs); err != nil {
		// The other side has detected the version mismatch too, and expects no further message.
		return theirs.Identity, err
	}
	if err := cmp.Or(p.checkNewest(version, theirs), p.checkAnswering(theirs, want, for_)); err != nil {
		return theirs.Identity, errors.Join(err, writeRefusal(rw, err))
	}
	if err := writeVerdict(rw, accepted, p.proof(dialsLabel, mine, theirs)); err != nil {
		return theirs.Identity, err
	}
	proof, err := readVerdict(rw)
	if err != nil {
		return theirs.Identity, p.verifyRefusal(err, mine, theirs)
	}
	if !hmac.Equal(proof, p.proof(acceptsLabel, mine, theirs)) {
		return theirs.Identity, p.otherSecret(theirs)
	}
	return theirs.Identity, nil
}

// accept runs the accepting side's handshake. admit returns an error to reject an authenticated peer.
func (p party) accept(rw io.ReadWriter, admit func(hello) error) (hello, error) {
	theirs, err := readHello(rw, p.version)
	if err != nil {
		return hello{}, err
	}
	mine, err := p.answer(theirs)
	if err != nil {
		return theirs, err
	}
	if _, err := rw.Write(mine.raw); err != nil {
		return theirs, err
	}
	if err := p.checkDialVersion(theirs); err != nil {
		return theirs, err
	}
	proof, err := readVerdict(rw)
	if err != nil {
		return theirs, err
	}
	if len(p.alternate) > 0 && !hmac.Equal(proof, p.proof(dialsLabel, theirs, mine)) {
		p.secret = p.alternate // also for the verdict, because the peer may know no other secret
	}
	if !hmac.Equal(proof, p.proof(dialsLabel, theirs, mine)) {
		err := p.otherSecret(theirs)
		return theirs, errors.Join(err, writeRefusal(rw, err))
	}
	err = p.checkIDs(theirs, theirs.purpose)
	if err == nil {
		err = admit(theirs)
	}
	if err != nil {
		return theirs, errors.Join(err, p.writeProvenRefusal(rw, err, theirs, mine))
	}
	return theirs, writeVerdict(rw, accepted, p.proof(acceptsLabel, theirs, mine))
}

// answer returns the hello of the accepting side. It uses the version of the dialling side's hello, if this side supports that
// version.
func (p party) answer(theirs hello) (hello, error) {
	if theirs.version != p.version && speaks(p.version, theirs.version) {
		return p.hello(theirs.version, 0, uint32(p.version))
	}
	return p.hello(p.version, 0, 0)
}

// proof returns the HMAC that proves knowledge of the secret. It is valid only in this handshake, and only for the side that the label
// names.
func (p party) proof(label string, dials, accepts hello) []byte {
	mac := hmac.New(sha256.New, p.secret)
	mac.Write([]byte(label))
	mac.Write(dials.raw)
	mac.Write(accepts.raw)
	return mac.Sum(nil)
}

// verifyRefusal verifies the HMAC of a rejection that the dialling side has received, and sets Proven if it is valid. A rejection
// without an HMAC is returned unchanged.
func (p party) verifyRefusal(err error, mine, theirs hello) error {
	var r *RefusedError
	if !errors.As(err, &r) || r.proof == nil {
		return err
	}
	if !hmac.Equal(r.proof, p.proof(r.label()+r.Reason, mine, theirs)) {
		return p.otherSecret(theirs)
	}
	r.Proven = true
	return err
}

func (e *RefusedError) label() string {
	if e.Copied {
		return copiedLabel
	}
	return deniedLabel
}

func (p party) otherSecret(h hello) error {
	return refuse("node %016x and node %016x have different cluster secrets", p.self.Node, h.Node)
}

// checkAnswering checks the accepting side's identity. The dialling side must do so before it proves that it knows the secret.
func (p party) checkAnswering(h hello, want uint64, for_ purpose) error {
	if err := p.checkIDs(h, for_); err != nil {
		return err
	}
	if want != 0 && h.Node != want {
		return refuse("node ID mismatch: node %016x dialed node %016x, but reached node %016x at that address", p.self.Node, want, h.Node)
	}
	return nil
}

// checkIDs runs the identity checks that are common to both sides.
func (p party) checkIDs(h hello, for_ purpose) error {
	switch {
	case sameProcess(h.Identity, p.self):
		return refuse("node %016x has dialled itself", p.self.Node)
	case h.Node == p.self.Node:
		return refuse("two processes are running as node %016x, at %s and at %s: one data directory is a copy of the other",
			p.self.Node, p.self.Addr, h.Addr)
	case h.Cluster == p.self.Cluster && h.Cluster != "":
		return nil
	case h.Cluster != "" && p.self.Cluster != "":
		return &RefusedError{OtherCluster: true,
			Reason: fmt.Sprintf("cluster ID mismatch: node %016x belongs to %q, but node %016x belongs to %q",
				p.self.Node, p.self.Cluster, h.Node, h.Cluster)}
	case for_ == forCalls:
		return nil
	}
	return refuse("node %016x (cluster %q) and node %016x (cluster %q) are not in the same cluster yet: only RPC connections are allowed, not %v",
		p.self.Node, p.self.Cluster, h.Node, h.Cluster, for_)
}

func writeRefusal(w io.Writer, err error) error {
	reason, v := err.Error(), refused
	var r *RefusedError
	if errors.As(err, &r) {
		reason = r.Reason
		if r.NotNow {
			v = notNow
		}
	}
	return writeVerdict(w, v, []byte(reason[:min(len(reason), maxReason)]))
}

// writeProvenRefusal is like writeRefusal, for an authenticated dialling side. The rejection may terminate that process, so this side
// adds a proof that it knows the secret too.
func (p party) writeProvenRefusal(w io.Writer, err error, dials, accepts hello) error {
	var r *RefusedError
	if !errors.As(err, &r) || r.NotNow {
		return writeRefusal(w, err)
	}
	v := denied
	if r.Copied {
		v = isCopy
	}
	reason := printable([]byte(r.Reason)) // the HMAC must cover the text as the other side will read it
	reason = strings.ToValidUTF8(reason[:min(len(reason), maxReason)], "")
	return writeVerdict(w, v, append(p.proof(r.label()+reason, dials, accepts), reason...))
}

func writeVerdict(w io.Writer, v verdict, body []byte) error {
	out := append(make([]byte, 0, 3+len(body)), byte(v))
	out = binary.LittleEndian.AppendUint16(out, uint16(len(body)))
	_, err := w.Write(append(out, body...))
	return err
}

// readVerdict reads the other side's last handshake message. It returns the HMAC in it, or the rejection as an error.
func readVerdict(r io.Reader) ([]byte, error) {
	var head [3]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return nil, err
	}
	size := int(binary.LittleEndian.Uint16(head[1:]))
	if size > proofSize+maxReason {
		return nil, errHello
	}
	body := make([]byte, size)
	if _, err := io.ReadFull(r, body); err != nil {
		return nil, err
	}
	switch v := verdict(head[0]); v {
	case accepted:
		return body, nil
	case refused, notNow:
		return nil, &RefusedError{ByPeer: true, Reason: printable(body), NotNow: v == notNow}
	case isCopy, denied:
		if size < proofSize {
			return nil, errHello
		}
		return nil, &RefusedError{ByPeer: true, Copied: v == isCopy, Reason: printable(body[proofSize:]), proof: body[:proofSize]}
	}
	return nil, errHello
}

// printable replaces control characters, so that a peer's text can't forge lines in our log.
func printable(text []byte) string {
	out := []rune(string(text))
	for i, r := range out {
		if r < ' ' || r == 0x7f {
			out[i] = '?'
		}
	}
	return string(out)
}
