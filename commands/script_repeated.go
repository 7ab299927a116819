package commands

import (
	"bytes"
	"slices"

	"github.com/millrace-io/millrace/rdb"
	"github.com/millrace-io/millrace/resp/wire"
)

// Repetition describes a FUNCTION command that may have failed only because it had already taken
// effect. A cluster client sends the command to every master, but the first changes all partitions.
type Repetition struct {
	Success []byte   // the reply if the effect is in place
	Sources []string // the libraries that all partitions must have for that
}

// ListLibraries returns the command whose reply ConfirmedBy needs.
func ListLibraries() [][]byte { return bytes.Fields([]byte("FUNCTION LIST WITHCODE")) }

// ConfirmedBy reports whether the RESP2 reply to ListLibraries has all sources.
func (r *Repetition) ConfirmedBy(list []byte) bool {
	if IsNull(list) || IsError(list) {
		return false
	}
	missing := slices.Clone(r.Sources)
	for n, rest := wire.Head(list); n > 0; n-- {
		var fields int
		for fields, rest = wire.Head(rest); fields > 1; fields-- { // the code is the last field
			rest = rest[wire.Len(rest):]
		}
		length, code := wire.Head(rest)
		missing = slices.DeleteFunc(missing, func(source string) bool { return source == string(code[:length]) })
		rest = rest[wire.Len(rest):]
	}
	return len(missing) == 0
}

func repeatedDelete(_ [][]byte, reply []byte) *Repetition {
	if !bytes.Equal(reply, AppendError(nil, errNoLibrary)) {
		return nil
	}
	return &Repetition{Success: wire.AppendSimple(nil, "OK")}
}

func repeatedLoad(args [][]byte, reply []byte) *Repetition {
	if !isLibraryExists(reply) {
		return nil
	}
	source := string(args[len(args)-1])
	name, _, _ := splitLibrary(source) // the partition has parsed it
	return &Repetition{Success: wire.AppendBulkString(nil, name), Sources: []string{source}}
}

func repeatedRestore(args [][]byte, reply []byte) *Repetition {
	if !isLibraryExists(reply) || len(args) > 3 && !EqualFold(args[3], "append") {
		return nil
	}
	sources, err := rdb.ParseLibrariesVersion15(args[2])
	if err != nil {
		return nil
	}
	return &Repetition{Success: wire.AppendSimple(nil, "OK"), Sources: sources}
}

func isLibraryExists(reply []byte) bool {
	return bytes.HasPrefix(reply, []byte("-ERR Library ")) && bytes.HasSuffix(reply, []byte(" already exists\r\n"))
}
