package rpc

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/gob"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/replication/mesh"
)

// These methods have wire forms of their own, which the previous release uses too. Do not add methods here.

// The kinds of calls.
const (
	callHello mesh.Kind = 1 + iota
	callJoin
	callProgress
	callUnblock
	callRecruit
	callSubscribers
	callOverview
	callStart
	callClients
	callKill
	callHistory
	callRestart
	callImport
	callPacks
	callPartitions
	callNamed // all later methods
)

var ownForms = map[string]form{
	"cluster.Hello":    {callHello, "", "", empty, asJSON},
	"cluster.Join":     {callJoin, "", "", asJSON, asJSON},
	"cluster.Progress": {callProgress, "", "", empty, asJSON},
	"cluster.Recruit":  {callRecruit, "", "", asJSON, empty},
	"cluster.LastBoot": {callStart, "", "", asJSON, asJSON},

	"subcount.Subscribe": {callSubscribers, "", "", empty, empty},
	"recorder.History":   {callHistory, "", "", asJSON, asJSON},

	"membership.Overview":      {callOverview, "", "", empty, asJSON},
	"membership.Restart":       {callRestart, "", "", empty, empty},
	"membership.Clients":       {callClients, "", "", empty, asJSON},
	"membership.UnblockClient": {callUnblock, "", "", fixedSize, fixedSize},
	"membership.KillClient":    {callKill, "", "", fixedSize, fixedSize},
	"membership.ImportStatus":  {callImport, "", "", empty, asJSON},
	"membership.ControlImport": {callImport, "", "action", twoWords, raw},
	"server.Streams":           {callPartitions, "V", "", asGob, asGob},

	"tiered.ReadPack":  {callPacks, "P", "", varints, varints},
	"tiered.Offer":     {callPacks, "O", "", varints, empty},
	"tiered.FetchFile": {callPacks, "G", "", varints, varints},

	"reshard.Prepare":      {callPartitions, "", "still", jsonKind("still"), asJSON},
	"reshard.SaveBatch":    {callPartitions, "", "save", jsonKind("save"), asJSON},
	"reshard.AwaitVersion": {callPartitions, "", "knows", jsonKind("knows"), asJSON},
	"reshard.SplitPoint":   {callPartitions, "", "middle", jsonKind("middle"), asJSON},
	"reshard.CrossSlotUse": {callPartitions, "", "crossings", jsonKind("crossings"), asJSON},
	"membership.IsRemoved": {callPartitions, "", "gone", jsonKind("gone"), asJSON},

	"standby.Progress": {callPartitions, "S", "", empty, asJSON},

	"backups.Cut":       {callPartitions, "B", "partitions", asJSON, asJSON},
	"backups.Resume":    {callPartitions, "B", "go_on", inField(asJSON, "GoOn", "go_on"), empty},
	"backups.Read":      {callPartitions, "B", "part", inField(asJSON, "Part", "part"), raw},
	"backups.KeepAlive": {callPartitions, "B", "keep", inField(asJSON, "Keep", "keep"), empty},
	"backups.Close":     {callPartitions, "B", "close", inField(asJSON, "Close", "close"), empty},

	"archiver.Status":    {callPartitions, "A", "Report", gobFlag(struct{ Report bool }{true}), inField(asGob, "Report", "")},
	"archiver.Flush":     {callPartitions, "A", "Hurry", gobFlag(struct{ Hurry bool }{true}), empty},
	"archiver.Positions": {callPartitions, "A", "Marks", inField(asGob, "Partitions", "", "Marks"), inField(asGob, "Marks", "")},
	"archiver.Cut":       {callPartitions, "A", "Cut", asGob, inField(asGob, "Marks", "")},
	"archiver.Resume":    {callPartitions, "A", "GoOn", inField(asGob, "GoOn", ""), empty},
	"archiver.Entries":   {callPartitions, "A", "Wanted", inField(asGob, "Wanted", ""), inField(asGob, "Found", "")},
}

func ownMethodOf(kind mesh.Kind, body []byte) (string, []byte) {
	selector := selectorOf(kind, body)
	for name, f := range ownForms {
		if request, ok := bytes.CutPrefix(body, []byte(f.prefix)); ok && f.kind == kind && f.selector == selector {
			return name, request
		}
	}
	return "", nil
}

// selectorOf returns what distinguishes the methods that share a kind and a prefix: the JSON field "kind", or which field is set. It
// returns "" for other methods, and for a malformed request.
func selectorOf(kind mesh.Kind, body []byte) string {
	switch {
	case kind == callImport && bytes.ContainsRune(body, ' '):
		return "action"
	case kind != callPartitions || len(body) == 0 || body[0] == 'V' || body[0] == 'S':
		return ""
	case body[0] == 'A':
		return firstSet(asGob, body[1:], &struct {
			GoOn          string
			Hurry, Report bool
			Wanted        *struct{ Upto uint64 }
			Marks         bool
			Cut           string
		}{})
	case body[0] == 'B':
		return firstSet(asJSON, body[1:], &struct {
			Part       string   `json:"part"`
			GoOn       string   `json:"go_on"`
			Close      string   `json:"close"`
			Keep       string   `json:"keep"`
			Partitions []uint32 `json:"partitions"`
		}{})
	}
	var request struct{ Kind string }
	_ = json.Unmarshal(body, &request) // a malformed request has no kind
	return request.Kind
}

// firstSet decodes b into a struct, and returns the wire name of the struct's first non-zero field.
func firstSet(c codec, b []byte, into any) string {
	_ = c.decode(b, into) // ignore the error here; it is reported when the method's own codec decodes the request
	for field, value := range reflect.ValueOf(into).Elem().Fields() {
		if !value.IsZero() {
			return cmp.Or(field.Tag.Get("json"), field.Name)
		}
	}
	return ""
}

var errMalformed = errors.New("malformed call")

var (
	// empty encodes None as no bytes.
	empty = codec{
		func(any) ([]byte, error) { return nil, nil },
		func([]byte, any) error { return nil },
	}
	// raw passes a []byte through unchanged.
	raw = codec{
		func(v any) ([]byte, error) { return v.([]byte), nil },
		func(b []byte, into any) error {
			*into.(*[]byte) = b
			return nil
		},
	}
	// twoWords encodes a struct of two strings, separated by a space.
	twoWords = codec{
		func(v any) ([]byte, error) {
			return fmt.Appendf(nil, "%s %s", reflect.ValueOf(v).Field(0), reflect.ValueOf(v).Field(1)), nil
		},
		func(b []byte, into any) error {
			first, second, _ := strings.Cut(string(b), " ")
			reflect.ValueOf(into).Elem().Field(0).SetString(first)
			reflect.ValueOf(into).Elem().Field(1).SetString(second)
			return nil
		},
	}
	// fixedSize encodes a fixed-size value in little-endian order, without padding.
	fixedSize = codec{
		func(v any) ([]byte, error) { return binary.Append(nil, binary.LittleEndian, v) },
		func(b []byte, into any) error {
			if n, err := binary.Decode(b, binary.LittleEndian, into); err != nil || n != len(b) {
				return errMalformed
			}
			return nil
		},
	}
	asGob = codec{
		func(v any) ([]byte, error) {
			var b bytes.Buffer
			err := gob.NewEncoder(&b).Encode(v)
			return b.Bytes(), err
		},
		func(b []byte, into any) error { return gob.NewDecoder(bytes.NewReader(b)).Decode(into) },
	}
	// varints encodes a struct field by field: unsigned integers as uvarints, and nested structs as in fixedSize. The last field may
	// be a []byte, or a slice of structs that are encoded in the same way; it fills the rest of the body.
	varints = codec{
		func(v any) ([]byte, error) { return appendVarints(nil, reflect.ValueOf(v)), nil },
		func(b []byte, into any) error {
			d := &decode.Reader{Rest: b}
			readVarints(d, reflect.ValueOf(into).Elem())
			if d.Failed {
				return errMalformed
			}
			return nil
		},
	}
)

func appendVarints(b []byte, v reflect.Value) []byte {
	for _, f := range v.Fields() {
		switch {
		case f.CanUint():
			b = binary.AppendUvarint(b, f.Uint())
		case f.Kind() == reflect.Struct:
			b, _ = binary.Append(b, binary.LittleEndian, f.Interface()) // cannot fail: the golden test checks that the struct has a fixed size
		case f.Type() == reflect.TypeFor[[]byte]():
			b = append(b, f.Bytes()...)
		default:
			for _, element := range f.Seq2() {
				b = appendVarints(b, element)
			}
		}
	}
	return b
}

func readVarints(d *decode.Reader, v reflect.Value) {
	for _, f := range v.Fields() {
		switch {
		case f.CanUint():
			f.SetUint(d.Uvarint())
		case f.Kind() == reflect.Struct:
			_ = fixedSize.decode(d.Take(uint64(binary.Size(f.Interface()))), f.Addr().Interface()) // ignore the error: d.Take marks d as failed if bytes are missing
		case f.Type() == reflect.TypeFor[[]byte]():
			f.SetBytes(d.Rest)
		default:
			for len(d.Rest) > 0 && !d.Failed {
				f.Set(reflect.Append(f, reflect.Zero(f.Type().Elem())))
				readVarints(d, f.Index(f.Len()-1))
			}
		}
	}
}

// jsonKind returns a JSON codec that adds "kind", with the given value, as the first field.
func jsonKind(kind string) codec {
	return codec{decode: json.Unmarshal, encode: func(v any) ([]byte, error) {
		b, err := json.Marshal(v)
		if err != nil || len(b) == len("{}") {
			return fmt.Appendf(nil, `{"kind":%q}`, kind), err
		}
		return fmt.Appendf(nil, `{"kind":%q,%s`, kind, b[1:]), nil
	}}
}

// gobFlag returns a codec for None that sends a gob-encoded constant in its place.
func gobFlag(constant any) codec {
	return codec{decode: empty.decode, encode: func(any) ([]byte, error) { return asGob.encode(constant) }}
}

// inField returns a codec that wraps the value in a struct, as the named field, and encodes that struct with c. flags names further
// boolean fields, which are set to true.
func inField(c codec, name, jsonName string, flags ...string) codec {
	wrap := func(v reflect.Value) reflect.Value {
		fields := []reflect.StructField{{Name: name, Type: v.Type(), Tag: reflect.StructTag(`json:"` + jsonName + `"`)}}
		for _, flag := range flags {
			fields = append(fields, reflect.StructField{Name: flag, Type: reflect.TypeFor[bool]()})
		}
		outer := reflect.New(reflect.StructOf(fields)).Elem()
		outer.Field(0).Set(v)
		for _, flag := range flags {
			outer.FieldByName(flag).SetBool(true)
		}
		return outer
	}
	return codec{
		func(v any) ([]byte, error) { return c.encode(wrap(reflect.ValueOf(v)).Interface()) },
		func(b []byte, into any) error {
			outer := wrap(reflect.ValueOf(into).Elem())
			err := c.decode(b, outer.Addr().Interface())
			reflect.ValueOf(into).Elem().Set(outer.Field(0))
			return err
		},
	}
}

// Errors that callers can test for with errors.Is. An error travels between nodes as text, so each is recognized by a phrase that must
// never change.
var (
	// ErrNotReady means that the called node has not reached the startup stage that the method requires.
	ErrNotReady = errors.New("the node is starting, or stops")
	// ErrUnknownMethod means that the called node runs a version without the method.
	ErrUnknownMethod = errors.New("unknown method")
	// ErrRemoved means that the caller was removed from the cluster. Only a peer that knows the secret can cause it.
	ErrRemoved = errors.New("was removed from the cluster")
	// ErrJoinRejected means that the caller can't join, and that a retry would not help.
	ErrJoinRejected = errors.New("the cluster has rejected the node")
	// ErrConflict means that the called node is running a command that must end first.
	ErrConflict = errors.New("a conflicting command is in progress")
	// ErrDialedSelf means that the address is the caller's own.
	ErrDialedSelf = errors.New("dialled itself")
)

var phrases = []struct {
	code       error
	text       string
	needsProof bool // trust the text only from an authenticated peer, since any program at that address could send it
}{
	{ErrNotReady, ErrNotReady.Error(), true},
	{ErrUnknownMethod, ErrUnknownMethod.Error(), true},
	{ErrUnknownMethod, "answers no calls of kind", true},
	{ErrRemoved, ErrRemoved.Error(), true},
	{ErrJoinRejected, "the node was removed from the cluster and can't come back", true},
	{ErrJoinRejected, "the node is leaving the cluster", true},
	{ErrJoinRejected, "the cluster has as many as it can have", true},
	{ErrJoinRejected, "start a newer version of millrace on the node", true},
	{ErrJoinRejected, "joining requires cluster-secret", true},
	{ErrConflict, ErrConflict.Error(), true},
	{ErrDialedSelf, ErrDialedSelf.Error(), false},
}

// codedError wraps the error of a call, so that errors.Is matches ErrNotReady and the other errors above by their phrases.
type codedError struct{ error }

func (e codedError) Unwrap() error { return e.error }

func (e codedError) Is(target error) bool {
	_, remote := errors.AsType[*mesh.RemoteError](e.error)
	refusal, refused := errors.AsType[*mesh.RefusedError](e.error)
	for _, p := range phrases {
		if p.code == target && (remote || refused && (refusal.Proven || !p.needsProof)) && strings.Contains(e.Error(), p.text) {
			return true
		}
	}
	return false
}
