package api_test

import (
	"bytes"
	"html/template"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// page returns the console template for the API reference page.
func page(t *testing.T, services []service) []byte {
	t.Helper()
	p := template.Must(template.New("page.html").Funcs(template.FuncMap{
		"comment": commentOf, "fields": fieldsOf, "type": typeOf,
		"paragraphs": func(text string) []string { return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' }) },
		"first":      func(comment string) string { first, _ := summary(comment); return first },
		"rest":       func(comment string) string { _, rest := summary(comment); return rest },
	}).ParseFiles("testdata/page.html"))
	out := bytes.NewBufferString(`{{define "main"}}`)
	if err := p.Execute(out, map[string]any{"Services": services, "Shared": shared(services)}); err != nil {
		t.Fatal(err)
	}
	return append(bytes.TrimSpace(out.Bytes()), "{{end}}\n"...)
}

// shared returns the messages that are used as fields of other messages, in order of first appearance.
func shared(services []service) (all []protoreflect.MessageDescriptor) {
	seen := map[protoreflect.FullName]bool{}
	var look func(protoreflect.MessageDescriptor)
	look = func(m protoreflect.MessageDescriptor) {
		for _, f := range fieldsOf(m) {
			if inner := f.Message(); inner != nil && inner.Name() != "Field" && !seen[inner.FullName()] {
				seen[inner.FullName()] = true
				all = append(all, inner)
				look(inner)
			}
		}
	}
	for _, s := range services {
		for _, c := range s.Calls {
			look(c.Input())
			look(c.Output())
		}
	}
	return all
}

// typeOf describes the type of a field in words.
func typeOf(f protoreflect.FieldDescriptor) string {
	name := map[protoreflect.Kind]string{
		protoreflect.StringKind: "string", protoreflect.BytesKind: "string or bytes", protoreflect.BoolKind: "boolean",
		protoreflect.Int32Kind: "integer", protoreflect.Int64Kind: "integer",
	}[f.Kind()]
	switch {
	case f.Message() != nil && f.Message().Name() == "Field":
		return "names and values"
	case f.Message() != nil:
		name = string(f.Message().Name())
	}
	if f.IsList() {
		return "list of " + name
	}
	return name
}
