package api_test

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/web/api"
)

// object is a JSON object that preserves the order of its members.
type object []member

type member struct {
	name  string
	value any
}

// MarshalJSON implements json.Marshaler.
func (o object) MarshalJSON() ([]byte, error) {
	b := []byte("{")
	for i, m := range o {
		if i > 0 {
			b = append(b, ',')
		}
		value, err := json.Marshal(m.value)
		if err != nil {
			return nil, err
		}
		b = append(append(strconv.AppendQuote(b, m.name), ':'), value...)
	}
	return append(b, '}'), nil
}

// openAPI describes all routes and the error response.
func openAPI(t *testing.T, services []service, failure protoreflect.MessageDescriptor) []byte {
	t.Helper()
	answers := schemas{map[string]object{}, true}
	var tags []object
	for _, one := range services {
		tags = append(tags, object{{"name", one.Name()}, {"description", commentOf(one)}})
	}
	text, err := json.Marshal(object{
		{"openapi", "3.1.0"},
		{"info", object{
			{"title", "Millrace"}, {"version", "v1"},
			{"description", "Streams, consumer groups and channels for applications without a Redis client. Each call runs as an ACL user, with that user's permissions."},
			{"license", object{{"name", "MIT"}, {"identifier", "MIT"}}},
		}},
		{"servers", []object{{{"url", "/"}}}},
		{"security", []object{{}, {{"user", []string{}}}}},
		{"tags", tags},
		{"paths", paths(services, answers)},
		{"components", object{
			{"responses", object{{"Failure", response("Why the call failed.", "application/json", object{
				{"type", "object"}, {"properties", object{{"error", answers.message(failure)}}}, {"required", []string{"error"}},
			})}}},
			{"securitySchemes", object{
				{"user", object{{"type", "http"}, {"scheme", "basic"}, {"description", "The name and password of an ACL user, as for AUTH."}}},
				{"token", object{{"type", "http"}, {"scheme", "bearer"}, {"bearerFormat", "JWT"}, {"description", "A read token. It can also be the query parameter token."}}},
			}},
			{"schemas", answers.all()}, // last, when all referenced schemas are known
		}},
	})
	must.OK(t, err)
	var out bytes.Buffer
	must.OK(t, json.Indent(&out, text, "", " "))
	return append(out.Bytes(), '\n')
}

// paths returns the operations of each path, in route order.
func paths(services []service, answers schemas) (all object) {
	for _, r := range api.Routes {
		of := slices.IndexFunc(services, func(s service) bool { return string(s.Name()) == r.Service })
		c := call{services[of].Methods().ByName(protoreflect.Name(r.Call)), r}
		method, path, _ := strings.Cut(c.Address(), " ")
		at := slices.IndexFunc(all, func(m member) bool { return m.name == path })
		if at < 0 {
			at, all = len(all), append(all, member{path, object{}})
		}
		all[at].value = append(all[at].value.(object), member{strings.ToLower(method), operation(c, answers)})
	}
	return all
}

func operation(c call, answers schemas) object {
	requests := schemas{answers.named, false}
	first, _ := summary(commentOf(c))
	o := object{
		{"tags", []string{c.Service}}, {"operationId", strings.ToLower(c.Service) + c.Call},
		{"summary", strings.TrimSuffix(first, ".")}, {"description", commentOf(c)},
	}
	if slices.Contains([]string{"Streams.Read", "Streams.Follow", "Jobs.Get", "Jobs.Follow"}, c.Service+"."+c.Call) {
		o = append(o, member{"security", []object{{}, {{"user", []string{}}}, {{"token", []string{}}}}})
	}
	var parameters []object
	var body []protoreflect.FieldDescriptor
	for _, f := range fieldsOf(c.Input()) {
		switch where := c.Where(f); {
		case where == "body":
			body = append(body, f)
		case f.Message() == nil:
			p := object{{"name", c.NameOf(f)}, {"in", where}, {"required", where == "path"}}
			parameters = append(parameters, described(f, append(p, member{"schema", requests.parameter(f, where)})))
		}
	}
	if parameters != nil {
		o = append(o, member{"parameters", parameters})
	}
	if body != nil {
		schema := requests.object(body)
		if c.Body != "*" {
			schema = requests.field(body[0])
		}
		o = append(o, member{"requestBody", object{{"required", c.Body != "*"}, {"content", object{{"application/json", object{{"schema", schema}}}}}}})
	}
	return append(o, member{"responses", object{{"200", answers.of(c)}, {"default", object{{"$ref", "#/components/responses/Failure"}}}}})
}

// of describes the response of a call. OpenAPI 3.1 can describe the content of events only in prose.
func (s schemas) of(c call) object {
	if !c.IsStreamingServer() {
		return response("The response.", "application/json", s.message(c.Output()))
	}
	event := c.Output()
	if entries := event.Fields().ByName("entries"); entries != nil {
		event = entries.Message() // one event per entry
	}
	s.message(event)
	return response("Server-sent events, until the client closes the request. Each event's data is one "+string(event.Name())+" as JSON.", "text/event-stream", object{{"type", "string"}})
}

func response(description, kind string, schema object) object {
	return object{{"description", description}, {"content", object{{kind, object{{"schema", schema}}}}}}
}
