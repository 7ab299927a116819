package rpctest

import (
	"context"
	"fmt"
	"os"
	"reflect"
	"testing"

	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/rpc"
)

// Golden checks a method against the file testdata/rpc/NAME.golden, which has the bytes of one call:
//
//	kind 3
//	exact true
//	request "quoted as in Go"
//	response "quoted as in Go"
//
// The file's bytes must decode to the given values, and the values must survive a round trip. If the file says exact, the values must
// also encode to its bytes. Gob is not exact, as its type numbers depend on the process.
func Golden[Request, Response any](t *testing.T, m rpc.Method[Request, Response], request Request, response Response) {
	t.Helper()
	GoldenFile(t, m.Name, m, request, response)
}

// GoldenFile is like Golden with another NAME, for fields that a later version has added.
func GoldenFile[Request, Response any](t *testing.T, name string, m rpc.Method[Request, Response], request Request, response Response) {
	t.Helper()
	var kind mesh.Kind
	var exact bool
	var wantRequest, wantResponse string
	file, err := os.ReadFile("testdata/rpc/" + name + ".golden")
	if err == nil {
		_, err = fmt.Sscanf(string(file), "kind %d\nexact %t\nrequest %q\nresponse %q\n", &kind, &exact, &wantRequest, &wantResponse)
	}
	if err != nil {
		t.Fatal(err)
	}
	check := func(what string, got, want any, err error) {
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s, %s: error %v\n got %#v\nwant %#v", m.Name, what, err, got, want)
		}
	}

	var n Network
	caller := n.Add(1)
	m.Handle(n.Add(2), func(_ context.Context, _ mesh.Identity, got Request) (Response, error) {
		check("decoded request", got, request, nil)
		return response, nil
	})
	got, err := m.Call(t.Context(), caller, 2, request)
	check("round trip", got, response, err)

	server, _ := n.nodes.Load(uint64(2))
	e := server.(*endpoint)
	encoded, err := e.calls[kind](t.Context(), e.self, []byte(wantRequest))
	check("encoded response", !exact || string(encoded) == wantResponse, true, err)
	e.calls[kind] = func(_ context.Context, _ mesh.Identity, body []byte) ([]byte, error) {
		check(fmt.Sprintf("encoded request %q", body), !exact || string(body) == wantRequest, true, nil)
		return []byte(wantResponse), nil
	}
	got, err = m.Call(t.Context(), caller, 2, request)
	check("decoded response", got, response, err)
}
