package compat

import (
	"slices"
	"strings"

	"github.com/millrace-io/millrace/resp/wire"
)

// Filter selects the fields to remove from one command's reply. The zero value removes none.
type Filter uint8

const (
	noFields     Filter = iota
	groupFields         // of the groups in XINFO STREAM FULL
	streamFields        // of XINFO STREAM, including groupFields
	clientFields        // of CLIENT INFO and CLIENT LIST
	aclLogFields        // clientFields in each entry of ACL LOG
)

// Apply returns a complete reply without the fields. It does not modify reply.
func (f Filter) Apply(reply []byte) []byte {
	if f == noFields || len(reply) == 0 {
		return reply
	}
	return f.rewrite(reply)
}

func (f Filter) rewrite(reply []byte) []byte {
	switch f {
	case clientFields:
		return clientLines(reply)
	case aclLogFields:
		return editMaps(reply, aclLogField)
	}
	return editMap(reply, f.streamField)
}

// editor returns the encoded value to send for a field, or nil to remove the field.
type editor func(name string, value []byte) []byte

func (f Filter) streamField(name string, value []byte) []byte {
	switch name {
	case "idmp-duration", "idmp-maxsize", "pids-tracked", "iids-tracked", "iids-added", "iids-duplicates":
		if f == streamFields {
			return nil
		}
	case "groups":
		return editMaps(value, groupField)
	}
	return value
}

func groupField(name string, value []byte) []byte {
	if name == "nacked-count" {
		return nil
	}
	return value
}

func aclLogField(name string, value []byte) []byte {
	if name == "client-info" {
		return clientLines(value)
	}
	return value
}

// clientLines ends each line before io-thread, the first field of Redis 8. No value has a space.
func clientLines(value []byte) []byte {
	if value[0] != '$' && value[0] != '=' {
		return value
	}
	lines := strings.Split(string(wire.Text(value)), "\n")
	for i := range lines {
		lines[i], _, _ = strings.Cut(lines[i], " io-thread=")
	}
	out := wire.AppendBulkString(nil, strings.Join(lines, "\n"))
	out[0] = value[0] // a verbatim string has the same framing
	return out
}

// editMaps edits each map in an array. It returns any other value unchanged.
func editMaps(value []byte, edit editor) []byte {
	if value[0] != '*' {
		return value
	}
	maps := wire.Elements(value)
	out := wire.AppendArray(nil, len(maps))
	for _, m := range maps {
		out = append(out, editMap(m, edit)...)
	}
	return out
}

// editMap edits a map of either protocol. It returns any other value, such as an error, unchanged.
func editMap(value []byte, edit editor) []byte {
	proto := wire.RESP2
	if value[0] == '%' {
		proto = wire.RESP3
	} else if value[0] != '*' {
		return value
	}
	var kept [][]byte
	for pair := range slices.Chunk(wire.Elements(value), 2) {
		if edited := edit(string(wire.Text(pair[0])), pair[1]); edited != nil {
			kept = append(kept, pair[0], edited)
		}
	}
	return slices.Concat(slices.Insert(kept, 0, wire.AppendMap(nil, proto, len(kept)/2))...)
}
