package repo_test

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
	"testing"
)

// wireForms is the only file that may use gob, or recognize another node's error by its text.
const wireForms = "server/cluster/rpc/wire.go"

// eachNode calls f for each declaration, statement and call of each Go file that is not generated.
func eachNode(t *testing.T, f func(s source, at token.Position, n ast.Node)) {
	t.Helper()
	for _, s := range sources(t) {
		if ast.IsGenerated(s.syntax) {
			continue
		}
		for n := range ast.Preorder(s.syntax) {
			switch n.(type) {
			case ast.Decl, ast.Stmt, *ast.CallExpr:
				f(s, s.positions.Position(n.Pos()), n)
			}
		}
	}
}

func TestWireFormsStayInOneFile(t *testing.T) {
	t.Chdir(root)
	callers := map[string]bool{}
	for _, s := range sources(t) {
		callers[s.dir] = callers[s.dir] || !s.test && slices.Contains(s.imports, module+"server/cluster/rpc")
		if !s.test && s.file != wireForms && slices.Contains(s.imports, "encoding/gob") && s.dir != "server/migrate/redisimport" { // for a temporary file
			t.Errorf("%s imports encoding/gob: declare an rpc.Method instead", s.file)
		}
	}
	eachNode(t, func(s source, at token.Position, n ast.Node) {
		call, ok := n.(*ast.CallExpr)
		if !ok || s.test || !callers[s.dir] || types.ExprString(call.Fun) != "strings.Contains" {
			return
		}
		if text := types.ExprString(call.Args[0]); strings.HasSuffix(text, ".Error()") || strings.HasSuffix(text, ".Text") || strings.HasSuffix(text, ".Reason") {
			t.Errorf("%s: matches the text of an error: use errors.Is, with a code in %s if the error is another node's", at, wireForms)
		}
	})
}
