package main

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/millrace-io/millrace/server/web/api"
)

// apiNames lists what API clients depend on: calls, fields with their numbers and types, and routes.
func apiNames() (lines []string) {
	protoregistry.GlobalFiles.RangeFilesByPackage("millrace.v1", func(file protoreflect.FileDescriptor) bool {
		for i := range file.Services().Len() {
			lines = append(lines, callNames(file.Services().Get(i))...)
		}
		for i := range file.Messages().Len() {
			lines = append(lines, fieldNames(file.Messages().Get(i))...)
		}
		return true
	})
	slices.Sort(lines) // the order of files is unspecified
	for _, r := range api.Routes {
		line := fmt.Sprintf("api route %s: %s.%s", r.Pattern, r.Service, r.Call)
		if r.Body != "" {
			line += ", body " + r.Body
		}
		lines = append(lines, line)
	}
	return lines
}

func callNames(s protoreflect.ServiceDescriptor) (lines []string) {
	streams := map[bool]string{true: "stream "}
	for i := range s.Methods().Len() {
		m := s.Methods().Get(i)
		lines = append(lines, fmt.Sprintf("api call %s: %s%s, %s%s", m.FullName(),
			streams[m.IsStreamingClient()], m.Input().Name(), streams[m.IsStreamingServer()], m.Output().Name()))
	}
	return lines
}

func fieldNames(m protoreflect.MessageDescriptor) (lines []string) {
	for i := range m.Fields().Len() {
		f := m.Fields().Get(i)
		kind := f.Kind().String()
		if f.Message() != nil {
			kind = string(f.Message().Name())
		}
		if f.IsList() || f.HasOptionalKeyword() {
			kind = strings.Join([]string{f.Cardinality().String(), kind}, " ")
		}
		lines = append(lines, fmt.Sprintf("api field %s: %d, %s", f.FullName(), f.Number(), kind))
	}
	return lines
}
