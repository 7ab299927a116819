package main

import (
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"

	// go test builds these large packages first. Otherwise go list would compile them a second time.
	_ "github.com/millrace-io/millrace/messaging/kafka"
	_ "github.com/millrace-io/millrace/messaging/millrace"
	_ "github.com/millrace-io/millrace/messaging/nats"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

const module = "github.com/millrace-io/millrace/"

// importable are the packages with promised names.
var importable = []string{
	"server", "server/config", "storage/vfs",
	"messaging", "messaging/brokertest", "messaging/eventstore", "messaging/jobs", "messaging/kafka", "messaging/memory", "messaging/middleware", "messaging/millrace",
	"messaging/millracetest", "messaging/nats", "messaging/outbox", "messaging/pipeline", "messaging/rabbitmq", "messaging/request", "messaging/saga",
	"messaging/telemetry",
}

// goNames lists what the importable packages export.
func goNames(t *testing.T) (lines []string) {
	t.Helper()
	imports := importer.ForCompiler(token.NewFileSet(), "gc", compiled(t))
	for _, pkg := range importable {
		p, err := imports.Import(module + pkg)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range p.Scope().Names() {
			if o := p.Scope().Lookup(name); o.Exported() {
				lines = append(lines, objectLines(pkg, o)...)
			}
		}
	}
	return lines
}

// compiled locates the compiler's export data for the importable packages and their imports.
func compiled(t *testing.T) importer.Lookup {
	t.Helper()
	var packages []string
	for _, pkg := range importable {
		packages = append(packages, module+pkg)
	}
	must.OK(t, suite.TrackSources(packages...))
	args := append([]string{"list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}"}, packages...)
	out, err := exec.Command("go", args...).Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	files := map[string]string{}
	for line := range strings.Lines(string(out)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		files[path] = file
	}
	return func(path string) (io.ReadCloser, error) { return os.Open(files[path]) }
}

func objectLines(dir string, o types.Object) []string {
	name := dir + "." + o.Name()
	switch o := o.(type) {
	case *types.Const:
		return []string{fmt.Sprintf("go const %s: %s", name, typeText(o.Type()))}
	case *types.Var:
		return []string{fmt.Sprintf("go var %s: %s", name, typeText(o.Type()))}
	case *types.Func:
		return []string{fmt.Sprintf("go func %s: %s", name, typeText(o.Type()))}
	}
	return typeLines(name, o.Type())
}

// typeLines lists a type with its fields and methods. A struct may gain more of both, but a comparable struct with exported fields
// must stay comparable. An interface is a single line with all its methods, since a new method would break the programs that
// implement it.
func typeLines(name string, t types.Type) (lines []string) {
	switch u := t.Underlying().(type) {
	case *types.Struct:
		kind := "struct"
		var fields []string
		for f := range u.Fields() {
			if f.Exported() {
				fields = append(fields, fmt.Sprintf("go field %s.%s: %s", name, f.Name(), typeText(f.Type())))
			}
		}
		if len(fields) > 0 && types.Comparable(t) {
			kind += ", comparable"
		}
		lines = append(append(lines, fmt.Sprintf("go type %s: %s", name, kind)), fields...)
	case *types.Interface:
		return []string{fmt.Sprintf("go type %s: open %s", name, typeText(u))}
	default:
		lines = append(lines, fmt.Sprintf("go type %s: %s", name, typeText(u)))
	}
	return append(lines, methodLines(name, t)...)
}

func methodLines(name string, t types.Type) (lines []string) {
	for m := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		if !m.Obj().Exported() {
			continue
		}
		on := name
		if types.NewMethodSet(t).Lookup(nil, m.Obj().Name()) == nil {
			on = "(*" + name + ")"
		}
		lines = append(lines, fmt.Sprintf("go method %s.%s: %s", on, m.Obj().Name(), typeText(m.Type())))
	}
	return lines
}

// typeText formats a type without parameter names, since no program depends on them.
func typeText(t types.Type) string {
	return types.TypeString(unnamed(t), func(p *types.Package) string { return strings.TrimPrefix(p.Path(), module) })
}

func unnamed(t types.Type) types.Type {
	switch t := t.(type) {
	case *types.Signature:
		if t.TypeParams().Len() > 0 {
			return t
		}
		return types.NewSignatureType(nil, nil, nil, unnamedTuple(t.Params()), unnamedTuple(t.Results()), t.Variadic())
	case *types.Interface:
		var methods []*types.Func
		for m := range t.Methods() {
			methods = append(methods, types.NewFunc(token.NoPos, m.Pkg(), m.Name(), unnamed(m.Type()).(*types.Signature)))
		}
		return types.NewInterfaceType(methods, nil).Complete()
	}
	return t
}

func unnamedTuple(t *types.Tuple) *types.Tuple {
	var vars []*types.Var
	for v := range t.Variables() {
		vars = append(vars, types.NewParam(token.NoPos, v.Pkg(), "", unnamed(v.Type())))
	}
	return types.NewTuple(vars...)
}
