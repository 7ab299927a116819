package repo_test

import (
	"go/ast"
	"go/types"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// marks are those of package suite. Each excludes a test from the runs that the one before it does,
// and from more.
var marks = []string{"", "suite.NoRace", "suite.Gate", "suite.Trials"}

// A skipped test may name another that covers its code. That test must exist, and must run in a suite
// that skips the first.
func TestSkipReasonsCiteTestsThatRun(t *testing.T) {
	t.Chdir(root)
	all := testFunctions(t)
	testName := regexp.MustCompile(`\b(Test|Fuzz)[A-Z]\w+`)
	citations := 0
	for _, s := range sources(t) {
		for n := range ast.Preorder(s.syntax) {
			mark, reason := heavyCall(n)
			for _, name := range testName.FindAllString(reason, -1) {
				citations++
				cited, found := all.find(s.dir, name)
				if !found {
					t.Errorf("%s cites %s, which is not a test of this module", s.positions.Position(n.Pos()), name)
				} else if its := all.markOf(cited); its >= mark {
					t.Errorf("%s cites %s, which is itself skipped like a test with %s: cite a test with a lighter mark than %s, or none",
						s.positions.Position(n.Pos()), name, marks[its], marks[mark])
				}
			}
		}
	}
	if citations < 50 {
		t.Errorf("found only %d citations", citations)
	}
}

// heavyCall returns the arguments of a call of suite.Heavy, and zero values for any other node.
func heavyCall(n ast.Node) (mark int, reason string) {
	call, ok := n.(*ast.CallExpr)
	if !ok || len(call.Args) != 3 || types.ExprString(call.Fun) != "suite.Heavy" {
		return 0, ""
	}
	return max(0, slices.Index(marks, types.ExprString(call.Args[1]))), constant(call.Args[2])
}

type function struct {
	source
	body *ast.BlockStmt
}

// helpers is the directory of package node.
const helpers = "integration/node"

// functions has the functions of all test files and of package node, by name.
type functions map[string][]function

func testFunctions(t *testing.T) functions {
	all := functions{}
	for _, s := range sources(t) {
		for _, decl := range s.syntax.Decls {
			if f, ok := decl.(*ast.FuncDecl); ok && (s.test || s.dir == helpers) && f.Recv == nil {
				all[f.Name.Name] = append(all[f.Name.Name], function{s, f.Body})
			}
		}
	}
	return all
}

// find returns the function in dir, or else one of that name in another package.
func (all functions) find(dir, name string) (f function, found bool) {
	if len(all[name]) == 0 {
		return f, false
	}
	return all[name][max(0, slices.IndexFunc(all[name], func(f function) bool { return f.dir == dir }))], true
}

// markOf returns the strongest mark that applies to a whole function: by its file's build tag, by
// its own statements, or by the helpers that they call.
func (all functions) markOf(f function) (mark int) {
	if c := f.syntax.Comments; len(c) > 0 && gateTag.MatchString(c[0].List[0].Text) {
		mark = slices.Index(marks, "suite.Gate")
	}
	for _, statement := range f.body.List {
		call := callOf(statement)
		if call == nil {
			continue
		}
		own, _ := heavyCall(call)
		name, dir := types.ExprString(call.Fun), f.dir
		if helper, is := strings.CutPrefix(name, "node."); is {
			name, dir = helper, helpers
		}
		if name == "NeedHeavy" {
			own = slices.Index(marks, "suite.Trials")
		} else if helper, found := all.find(dir, name); found && helper.dir == dir && helper.body != f.body {
			own = all.markOf(helper)
		}
		mark = max(mark, own)
	}
	return mark
}

var gateTag = regexp.MustCompile(`^//go:build (.* )?gate\b`)

// callOf returns the call that a statement consists of or assigns, or nil.
func callOf(statement ast.Stmt) (call *ast.CallExpr) {
	switch s := statement.(type) {
	case *ast.ExprStmt:
		call, _ = s.X.(*ast.CallExpr)
	case *ast.AssignStmt:
		call, _ = s.Rhs[0].(*ast.CallExpr)
	}
	return call
}
