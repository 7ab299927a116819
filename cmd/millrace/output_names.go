package main

import (
	"encoding"
	"encoding/json"
	"reflect"
	"strings"

	"github.com/charmbracelet/x/ansi"
)

// object is a JSON object in the output, with its field names.
type object struct {
	path  string // such as "streams.groups"; "" for the root
	names []string
	kinds []string // JSON type of each field, parallel to names
}

// objects lists the JSON objects of a type, outermost first.
func objects(path string, t reflect.Type) []object {
	t = element(t)
	if t.Kind() != reflect.Struct || isText(t) {
		return nil
	}
	all := []object{{path: path}}
	for _, field := range reflect.VisibleFields(t) {
		if !field.IsExported() || field.Anonymous { // the fields of an embedded struct follow it
			continue
		}
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		all[0].names, all[0].kinds = append(all[0].names, name), append(all[0].kinds, kindOf(field.Type))
		all = append(all, objects(strings.TrimPrefix(path+"."+name, "."), field.Type)...)
	}
	return all
}

// element returns the element type of a slice or pointer, recursively.
func element(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Slice || t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t
}

// isText reports whether a type marshals itself as a string.
func isText(t reflect.Type) bool {
	if t.Kind() == reflect.Uint64 { // stats.IDTime marshals itself as a number
		return false
	}
	return t.Implements(reflect.TypeFor[json.Marshaler]()) || t.Implements(reflect.TypeFor[encoding.TextMarshaler]())
}

// kindOf returns the name of the JSON type for t.
func kindOf(t reflect.Type) string {
	if isText(t) {
		return "text"
	}
	switch t.Kind() {
	case reflect.Slice:
		return "list of " + kindOf(t.Elem())
	case reflect.Pointer:
		return kindOf(t.Elem()) + " or null"
	case reflect.Map:
		return "map of " + kindOf(t.Elem())
	case reflect.Struct:
		return "object"
	case reflect.String:
		return "text"
	case reflect.Bool:
		return "bool"
	}
	return "number"
}

// help lists the field names of each object in a result, for a help text.
func help(result reflect.Type) string {
	const width = 75
	var b strings.Builder
	for _, object := range objects("", result) {
		line := strings.Join(object.names, ", ")
		if object.path != "" {
			line = object.path + ": " + line
		}
		b.WriteString("\n  " + strings.ReplaceAll(ansi.Wordwrap(line, width, ""), "\n", "\n    "))
	}
	return b.String()
}
