package api

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/millrace-io/millrace/server/web/loopback"
)

// webType is the prefix of the gRPC-Web content types. In the base64 text form, it is followed by webText.
const (
	webType  = "application/grpc-web"
	webText  = "-text"
	grpcType = "application/grpc"
)

// web serves gRPC-Web: gRPC frames in HTTP/1.1 bodies, with the trailers as the last frame. Each call is passed to the gRPC server as
// if it had arrived over HTTP/2.
func (a *API) web(login func(*http.Request) *loopback.Login) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		response := &webResponse{to: w, header: http.Header{}, kind: r.Header.Get("Content-Type")}
		form, text := strings.CutPrefix(strings.TrimPrefix(response.kind, webType), webText)
		response.text = text
		ctx, err := a.admitHTTP(r, login(r), tokensOf(a.node, r), r.URL.Path)
		if err != nil {
			response.refuse(err)
			return
		}
		sent := new(body)
		if _, admitted := clientFromContext(ctx); admitted { // otherwise the request is ignored
			sent, err = a.readBody(r)
			defer sent.free()
		}
		if err != nil {
			response.refuse(err)
			return
		}
		call := r.Clone(ctx)
		call.ProtoMajor, call.ProtoMinor, call.Proto = 2, 0, "HTTP/2.0"
		call.Body = io.NopCloser(bytes.NewReader(sent.text))
		if response.text {
			call.Body = io.NopCloser(base64.NewDecoder(base64.StdEncoding, call.Body))
		}
		call.Header.Set("Content-Type", grpcType+form)
		call.Header.Del("Content-Length")
		a.server.ServeHTTP(response, call)
		response.end()
	})
}

// webResponse converts a response of the gRPC server to gRPC-Web.
type webResponse struct {
	to     http.ResponseWriter
	header http.Header // includes the trailers once the call has ended
	kind   string      // the content type
	text   bool
	begun  bool
	frames []byte // not yet sent
}

func (w *webResponse) Header() http.Header { return w.header }

func (w *webResponse) WriteHeader(status int) {
	if w.begun {
		return
	}
	w.begun = true
	h := w.to.Header()
	for name, values := range w.header {
		if name != "Trailer" && name != "Date" && !strings.HasPrefix(name, http.TrailerPrefix) {
			h[name] = values
		}
	}
	loopback.StreamHeader(h, w.kind)
	w.to.WriteHeader(status)
}

func (w *webResponse) Write(b []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	w.frames = append(w.frames, b...)
	return len(b), nil
}

// Flush implements http.Flusher, which the gRPC server requires.
func (w *webResponse) Flush() {
	w.WriteHeader(http.StatusOK)
	out := http.NewResponseController(w.to)
	_ = out.SetWriteDeadline(time.Now().Add(writeTimeout)) // a stream outlives the server's write timeout
	frames := w.frames
	if w.text {
		frames = base64.StdEncoding.AppendEncode(nil, frames)
	}
	if _, err := w.to.Write(frames); err == nil {
		_ = out.Flush() // fails if the client has disconnected, which ends the call
	}
	w.frames = w.frames[:0]
}

// refuse rejects a call before it starts. The client gets a regular gRPC error, because browser libraries ignore the HTTP status.
func (w *webResponse) refuse(err error) {
	s := status.Convert(statusOf(err))
	w.header.Set(http.TrailerPrefix+"Grpc-Status", strconv.Itoa(int(s.Code())))
	w.header.Set(http.TrailerPrefix+"Grpc-Message", url.PathEscape(s.Message()))
	if details, err := proto.Marshal(s.Proto()); err == nil {
		w.header.Set(http.TrailerPrefix+"Grpc-Status-Details-Bin", base64.RawStdEncoding.EncodeToString(details))
	}
	w.end()
}

// end sends the trailers.
func (w *webResponse) end() {
	const trailer = 0x80
	var b strings.Builder
	for name, values := range w.header {
		name = strings.ToLower(strings.TrimPrefix(name, http.TrailerPrefix))
		if !strings.HasPrefix(name, "grpc-") {
			continue
		}
		for _, v := range values {
			b.WriteString(name + ": " + v + "\r\n")
		}
	}
	w.WriteHeader(http.StatusOK)
	w.frames = append(w.frames, trailer)
	w.frames = binary.BigEndian.AppendUint32(w.frames, uint32(b.Len()))
	w.frames = append(w.frames, b.String()...)
	w.Flush()
}
