package mesh

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// laneSamples returns each message of a lane, with a distinct value in every field that is sent.
func laneSamples() []any {
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("1122"), Addr: []byte("1122")}
	return []any{
		&raft.AppendEntriesRequest{RPCHeader: header, Term: 3, PrevLogEntry: 300, PrevLogTerm: 2, LeaderCommitIndex: 299, Entries: []*raft.Log{
			{Index: 301, Term: 3, Type: raft.LogConfiguration, Data: []byte("data"), Extensions: []byte("ext"), AppendedAt: time.Unix(1_800_000_000, 5)},
			{Index: 302, Term: 3, Type: raft.LogNoop},
		}},
		&raft.RequestVoteRequest{RPCHeader: header, Term: 4, LastLogIndex: 302, LastLogTerm: 3, LeadershipTransfer: true},
		&raft.RequestPreVoteRequest{RPCHeader: header, Term: 4, LastLogIndex: 302, LastLogTerm: 3},
		&raft.TimeoutNowRequest{RPCHeader: header},
		&raft.AppendEntriesResponse{Term: 3, LastLog: 302, Success: true},
		&raft.AppendEntriesResponse{Term: 3, LastLog: 7, NoRetryBackoff: true},
		&raft.RequestVoteResponse{Term: 4, Granted: true},
		&raft.RequestPreVoteResponse{Term: 4, Granted: true},
	}
}

const laneRequestSamples = 4

// laneSampleFrames encodes laneSamples with ID 9, and the requests with group 7.
func laneSampleFrames() (frames [][]byte) {
	for i, message := range laneSamples() {
		c := encodeResponse(9, raft.RPCResponse{Response: message})
		if i < laneRequestSamples {
			c = encodeRequest(9, 7, message)
		}
		frames = append(frames, slices.Concat(append([][]byte{c.buf}, c.payloads...)...))
	}
	return frames
}

func TestLaneMessagesRoundTrip(t *testing.T) {
	frames := laneSampleFrames()
	for i, want := range laneSamples() {
		decode := func(frame []byte) (got any, ok bool) {
			if i < laneRequestSamples {
				id, group, got := decodeRequest(frame, []byte("1122"))
				return got, got != nil && id == 9 && group == 7
			}
			got = reflect.New(reflect.TypeOf(want).Elem()).Interface()
			c, frameType, id := decodeFrame(frame)
			c.message(got)
			return got, c.complete() && frameType == laneResponse && id == 9
		}
		if got, ok := decode(frames[i]); !ok || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
		for size := 1; size < len(frames[i]); size++ {
			if _, ok := decode(frames[i][:size]); ok {
				t.Errorf("%T is accepted with %d of its %d bytes", want, size, len(frames[i]))
			}
		}
		if _, ok := decode(append(frames[i], 0)); ok {
			t.Errorf("%T is accepted with a trailing byte", want)
		}
	}
}

// A request that is accepted survives being encoded again.
func FuzzLaneRequest(f *testing.F) {
	for _, frame := range laneSampleFrames() {
		f.Add(frame)
	}
	f.Fuzz(func(t *testing.T, frame []byte) {
		if len(frame) == 0 {
			return // a ping
		}
		id, group, request := decodeRequest(frame, nil)
		if request == nil {
			return
		}
		c := encodeRequest(id, group, request)
		if _, _, again := decodeRequest(slices.Concat(append([][]byte{c.buf}, c.payloads...)...), nil); !reflect.DeepEqual(again, request) {
			t.Errorf("got %+v, want %+v", again, request)
		}
	})
}
