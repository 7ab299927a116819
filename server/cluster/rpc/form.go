package rpc

import (
	"bytes"
	"encoding/json"

	"github.com/millrace-io/millrace/replication/mesh"
)

// form describes how the calls of a method are encoded on the wire.
type form struct {
	kind     mesh.Kind
	prefix   string // precedes the encoded request
	selector string // distinguishes the method from others with the same kind and prefix; see selectorOf
	request  codec
	response codec
}

// codec encodes a value, and decodes into a pointer to one.
type codec struct {
	encode func(v any) ([]byte, error)
	decode func(b []byte, into any) error
}

var asJSON = codec{json.Marshal, json.Unmarshal}

func formOf(name string) form {
	if f, released := ownForms[name]; released {
		return f
	}
	return form{kind: callNamed, prefix: name + "\n", request: asJSON, response: asJSON}
}

// methodOf returns the name of the method that an incoming call is for, and the request without its prefix. The name is empty if the
// call is not recognized.
func methodOf(kind mesh.Kind, body []byte) (string, []byte) {
	if kind != callNamed {
		return ownMethodOf(kind, body)
	}
	name, request, _ := bytes.Cut(body, []byte("\n"))
	return string(name), request
}
