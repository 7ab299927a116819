package api_test

import (
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/millrace-io/millrace/api/apitest"
	"github.com/millrace-io/millrace/server/web/api"
)

// root is the module's directory.
const root = "../../.."

func TestDescriptionsAreNotStale(t *testing.T) {
	files, err := apitest.Files(root)
	if err != nil {
		t.Fatal(err)
	}
	services := servicesOf(files)
	apitest.Current(t, root, map[string][]byte{
		"server/web/api/openapi.json":       openAPI(t, services, messageNamed(files, "Failure")),
		"server/web/console/pages/api.html": page(t, services),
	})
}

func messageNamed(files []protoreflect.FileDescriptor, name protoreflect.Name) protoreflect.MessageDescriptor {
	for _, file := range files {
		if m := file.Messages().ByName(name); m != nil {
			return m
		}
	}
	return nil
}

// service is a service with its calls, as shown in the generated documentation.
type service struct {
	protoreflect.ServiceDescriptor
	Calls []call
}

// call is a call with its route, which is empty for gRPC-only calls.
type call struct {
	protoreflect.MethodDescriptor
	api.Route
}

// servicesOf returns the services, most commonly used first.
func servicesOf(files []protoreflect.FileDescriptor) (all []service) {
	for _, name := range []protoreflect.Name{"Streams", "Groups", "Jobs", "Workflows", "Messages", "Nodes"} {
		for _, file := range files {
			if s := file.Services().ByName(name); s != nil {
				all = append(all, service{s, callsOf(s)})
			}
		}
	}
	return all
}

func callsOf(s protoreflect.ServiceDescriptor) (calls []call) {
	for i := range s.Methods().Len() {
		c := call{MethodDescriptor: s.Methods().Get(i)}
		at := slices.IndexFunc(api.Routes, func(r api.Route) bool { return r.Service == string(s.Name()) && r.Call == string(c.Name()) })
		if at >= 0 {
			c.Route = api.Routes[at]
		}
		calls = append(calls, c)
	}
	return calls
}

// Address returns the route's pattern as documented. A list field holds one element in a path, so its name is singular.
func (c call) Address() string {
	address := c.Pattern
	for _, f := range fieldsOf(c.Input()) {
		address = strings.Replace(address, "{"+string(f.Name())+"}", "{"+c.NameOf(f)+"}", 1)
	}
	return address
}

// NameOf returns the name of a field in the request.
func (c call) NameOf(f protoreflect.FieldDescriptor) string {
	if f.IsList() && c.Where(f) == "path" {
		return strings.TrimSuffix(string(f.Name()), "s")
	}
	return string(f.Name())
}

// Where returns the location of a field in a plain HTTP request: path, query or body.
func (c call) Where(f protoreflect.FieldDescriptor) string {
	switch {
	case strings.Contains(c.Pattern, "{"+string(f.Name())+"}"):
		return "path"
	case c.Body == "*", c.Body == string(f.Name()):
		return "body"
	}
	return "query"
}

// fieldsOf returns the fields of a message.
func fieldsOf(m protoreflect.MessageDescriptor) (fields []protoreflect.FieldDescriptor) {
	for i := range m.Fields().Len() {
		fields = append(fields, m.Fields().Get(i))
	}
	return fields
}

// commentOf returns the comment on a declaration, with an empty line between paragraphs.
func commentOf(d protoreflect.Descriptor) string {
	text := d.ParentFile().SourceLocations().ByDescriptor(d).LeadingComments
	var paragraphs []string
	for paragraph := range strings.SplitSeq(text, "\n\n") {
		paragraphs = append(paragraphs, strings.Join(strings.Fields(paragraph), " "))
	}
	return strings.Join(paragraphs, "\n\n")
}

// summary splits a comment after its first sentence.
func summary(comment string) (first, rest string) {
	if at := strings.Index(comment, ". "); at >= 0 {
		return comment[:at+1], comment[at+2:]
	}
	first, rest, _ = strings.Cut(comment, "\n\n")
	return first, rest
}
