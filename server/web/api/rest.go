package api

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/server/web/loopback"
)

// statusCodes maps gRPC codes to HTTP statuses. All other codes map to 500.
var statusCodes = map[codes.Code]int{
	codes.OK:                 http.StatusOK,
	codes.Canceled:           499, // client closed request
	codes.InvalidArgument:    http.StatusBadRequest,
	codes.Unauthenticated:    http.StatusUnauthorized,
	codes.PermissionDenied:   http.StatusForbidden,
	codes.NotFound:           http.StatusNotFound,
	codes.AlreadyExists:      http.StatusConflict,
	codes.FailedPrecondition: http.StatusConflict,
	codes.Unimplemented:      http.StatusMethodNotAllowed,
	codes.ResourceExhausted:  http.StatusTooManyRequests,
	codes.Unavailable:        http.StatusServiceUnavailable,
	codes.OutOfRange:         http.StatusRequestEntityTooLarge,
	codes.DeadlineExceeded:   http.StatusGatewayTimeout,
}

// plainCall is a route of the HTTP/JSON API, with the gRPC method that it calls.
type plainCall struct {
	Route
	method  string // the full gRPC name
	request protoreflect.MessageType
	unary   func(ctx context.Context, decode func(any) error) (any, error) // nil for a streaming call
	stream  func(grpc.ServerStream) error
}

// find returns the method that a route calls.
func (a *API) find(r Route, services map[string]service) (*plainCall, error) {
	s := services[r.Service]
	c := &plainCall{Route: r, method: "/" + s.ServiceName + "/" + r.Call}
	for _, m := range s.Methods {
		if m.MethodName == r.Call {
			c.unary = func(ctx context.Context, decode func(any) error) (any, error) {
				return m.Handler(s.methods, ctx, decode, a.unary)
			}
		}
	}
	for _, m := range s.Streams {
		if m.StreamName == r.Call {
			c.stream = func(stream grpc.ServerStream) error { return a.stream(s.methods, stream, m.Handler) }
		}
	}
	if c.unary == nil && c.stream == nil {
		return nil, fmt.Errorf("%s: no call %s.%s", r.Pattern, r.Service, r.Call)
	}
	name := protoreflect.FullName("millrace.v1." + r.Service + "." + r.Call)
	method, err := protoregistry.GlobalFiles.FindDescriptorByName(name)
	if err != nil {
		return nil, err
	}
	c.request, err = protoregistry.GlobalTypes.FindMessageByName(method.(protoreflect.MethodDescriptor).Input().FullName())
	return c, err
}

// serve returns the plain HTTP handler for a call.
func (a *API) serve(c *plainCall, login func(*http.Request) *loopback.Login) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request := c.request.New()
		decode := func(into any) error {
			proto.Merge(into.(proto.Message), request.Interface())
			return nil
		}
		tokens := tokensOf(a.node, r)
		if len(tokens) > 0 {
			w = bearerResponse{w}
		}
		ctx, err := a.admitHTTP(r, login(r), tokens, c.method)
		if err == nil {
			err = a.read(c, r, request)
		}
		if c.unary == nil {
			events := newEvents(ctx, w, r, decode)
			if err == nil {
				err = c.stream(events)
			}
			events.end(err)
			return
		}
		if err != nil {
			fail(w, err)
			return
		}
		out := http.NewResponseController(w)
		_ = out.SetWriteDeadline(time.Time{}) // no deadline while the call runs, because it may block waiting for entries
		response, err := c.unary(ctx, decode)
		_ = out.SetWriteDeadline(time.Now().Add(writeTimeout))
		if err != nil {
			fail(w, err)
			return
		}
		writeJSON(w, http.StatusOK, appendMessage(nil, response.(proto.Message).ProtoReflect()))
	})
}

// admitHTTP authenticates and rate-limits an HTTP/1.1 call, and returns the call's context. On error, it returns the request's
// context. Read tokens take precedence over the login. method is the call's full gRPC name.
func (a *API) admitHTTP(r *http.Request, login *loopback.Login, tokens []string, method string) (_ context.Context, err error) {
	ctx := r.Context()
	if needsNoLogin(path.Base(method)) {
		return context.WithValue(ctx, healthRequestKey{}, r), nil
	}
	if len(tokens) > 0 {
		ctx, login, err = a.verifyHTTPToken(r, tokens, method)
		if err != nil {
			return r.Context(), err
		}
	}
	v, err := loopback.FromRequest(a.node, r, login)
	if err != nil {
		return r.Context(), err
	}
	ctx, err = a.admitCall(ctx, v)
	if err != nil {
		return r.Context(), err
	}
	return ctx, nil
}

// read fills in a call's request from the path, the query and the body.
func (a *API) read(c *plainCall, r *http.Request, into protoreflect.Message) error {
	fields := into.Descriptor().Fields()
	if c.Body != "" || r.ContentLength != 0 && !needsNoLogin(c.Call) {
		body, err := a.readBody(r)
		defer body.free()
		if err == nil {
			err = body.reserveForJSON()
		}
		if err != nil {
			return err
		}
		text, err := c.jsonOf(body.text, into.Descriptor())
		if err != nil {
			return invalidBody(err)
		}
		if err := body.reserveArguments(func() int { return c.arguments(text, into.Descriptor()) }); err != nil {
			return err
		}
		if err := c.decodeBody(text, into); err != nil {
			return invalidBody(err)
		}
	}
	query, err := url.ParseQuery(r.URL.RawQuery) // URL.Query would drop malformed parameters
	if err != nil {
		return invalid("invalid query: " + err.Error())
	}
	query.Del(tokenParameter)
	for name, values := range query {
		f := fields.ByName(protoreflect.Name(name))
		if f == nil || f.Message() != nil {
			return invalid(fmt.Sprintf("unknown query parameter %q: expected one of %s", name, strings.Join(namesOf(into.Descriptor()), ", ")))
		}
		if err := set(into, f, values...); err != nil {
			return invalid("query parameter " + name + " " + err.Error())
		}
	}
	for i := range fields.Len() {
		f := fields.Get(i)
		if text := r.PathValue(string(f.Name())); text != "" {
			if err := set(into, f, text); err != nil {
				return invalid(string(f.Name()) + " " + err.Error())
			}
		}
	}
	return nil
}

func invalidBody(err error) error { return invalid("invalid request body: " + err.Error()) }

// jsonOf returns the JSON value that the route takes from a body, or nil if there is none.
func (c *plainCall) jsonOf(body []byte, request protoreflect.MessageDescriptor) ([]byte, error) {
	isNamed := func(parameter string) bool { return bytes.Contains(body, []byte(parameter)) }
	if strings.HasPrefix(c.Pattern, "GET ") && !slices.ContainsFunc(namesOf(request), isNamed) {
		return nil, nil // the body cannot be meant for this read
	}
	text, err := onlyValue(body)
	if err == nil && c.Body == "" && !slices.Contains([]string{"", "{}", "null", `""`}, string(text)) { // some clients always send a body
		return nil, errors.New(c.Pattern + " takes no body: pass its parameters in the URL")
	}
	return text, err
}

// arguments counts the arguments that decodeBody would decode.
func (c *plainCall) arguments(text []byte, request protoreflect.MessageDescriptor) int {
	if f := request.Fields().ByName(protoreflect.Name(c.Body)); f != nil {
		return jsonValueArguments(text, f)
	}
	return jsonArguments(text, request)
}

// decodeBody sets the fields of a request that the route takes from the result of jsonOf.
func (c *plainCall) decodeBody(text []byte, into protoreflect.Message) error {
	switch {
	case c.Body == "", c.Body == "*" && text == nil:
		return nil
	case c.Body == "*":
		return readMessage(text, into)
	}
	return readValue(text, into.Descriptor().Fields().ByName(protoreflect.Name(c.Body)), into)
}

// set sets a field from its values in a URL. It never replaces a different value.
func set(m protoreflect.Message, f protoreflect.FieldDescriptor, texts ...string) error {
	for i, text := range texts {
		v, err := parseOne(text, f)
		switch {
		case err != nil:
			return err
		case f.IsList():
			m.Mutable(f).List().Append(v)
		case (i > 0 || m.Has(f)) && !m.Get(f).Equal(v):
			return errRepeated
		default:
			m.Set(f, v)
		}
	}
	return nil
}

// fail writes an error response.
func fail(w http.ResponseWriter, err error) {
	f := failureOf(err)
	code := statusCodes[code(err)]
	if s, ok := status.FromError(err); ok {
		for _, detail := range s.Details() {
			if known, ok := detail.(*millracev1.Failure); ok {
				f = known
			}
		}
		code = statusCodes[s.Code()]
	}
	var refused *loopback.Refused
	switch {
	case errors.As(err, &refused):
		code = refused.Status
	case code == 0:
		code = http.StatusInternalServerError
	}
	switch code {
	case http.StatusUnauthorized:
		w.Header().Set("WWW-Authenticate", `Basic realm="Millrace", charset="UTF-8"`)
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		w.Header().Set("Retry-After", "1")
	}
	writeJSON(w, code, append(appendMessage([]byte(`{"error": `), f.ProtoReflect()), '}'))
}

// writeJSON writes a JSON response.
func writeJSON(w http.ResponseWriter, code int, text []byte) {
	h := w.Header()
	h.Set("Content-Type", "application/json")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-store")
	h.Set("Content-Length", strconv.Itoa(len(text)+1))
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(writeTimeout)) // the call may have waited for an entry
	w.WriteHeader(code)
	_, _ = w.Write(append(text, '\n')) // fails if the client has disconnected
}
