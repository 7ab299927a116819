package datatypes

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/zeebo/xxh3"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
)

// comparison is a condition on the value of a key. SET and DELEX have an effect only if it
// holds.
type comparison struct {
	kind  comparisonKind
	value []byte // the string or the digest to compare with
}

type comparisonKind uint8

const (
	noComparison comparisonKind = iota
	ifEqual
	ifNotEqual
	ifDigestEqual
	ifDigestNotEqual
)

// comparisonOf returns the comparison with that name, or noComparison.
func comparisonOf(word []byte) comparisonKind {
	switch {
	case commands.EqualFold(word, "ifeq"):
		return ifEqual
	case commands.EqualFold(word, "ifne"):
		return ifNotEqual
	case commands.EqualFold(word, "ifdeq"):
		return ifDigestEqual
	case commands.EqualFold(word, "ifdne"):
		return ifDigestNotEqual
	}
	return noComparison
}

// holds reports whether the condition is met. k is nil for a missing key, which differs
// from every value.
func (c comparison) holds(k *keyspace.Key) (bool, error) {
	if c.kind == noComparison {
		return true, nil
	}
	if k == nil {
		return c.kind == ifNotEqual || c.kind == ifDigestNotEqual, nil
	}
	text, err := k.String()
	if err != nil {
		return false, err
	}
	switch c.kind {
	case ifEqual:
		return bytes.Equal(text, c.value), nil
	case ifNotEqual:
		return !bytes.Equal(text, c.value), nil
	}
	if len(c.value) != digestLen {
		return false, errDigestLength
	}
	return strings.EqualFold(digestOf(text), string(c.value)) == (c.kind == ifDigestEqual), nil
}

// digestLen is the length of a digest in hexadecimal.
const digestLen = 16

// digestOf returns the digest of a string: its 64-bit XXH3 hash in hexadecimal.
func digestOf(text []byte) string { return fmt.Sprintf("%016x", xxh3.Hash(text)) }

// comparisonArguments documents the comparisons for COMMAND DOCS.
var comparisonArguments = []Argument{
	{Name: "ifeq-value", Type: "string", Token: "IFEQ", Since: "8.4.0"},
	{Name: "ifne-value", Type: "string", Token: "IFNE", Since: "8.4.0"},
	{Name: "ifdeq-digest", Type: "string", Token: "IFDEQ", Since: "8.4.0"},
	{Name: "ifdne-digest", Type: "string", Token: "IFDNE", Since: "8.4.0"},
}
