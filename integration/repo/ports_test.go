package repo_test

import (
	"go/ast"
	"go/token"
	"go/types"
	"testing"
)

// Another process can take the port of a closed listener, unless package ports reserved it.
func TestOnlyPackagePortsProbesForFreePorts(t *testing.T) {
	t.Chdir(root)
	eachNode(t, func(s source, at token.Position, n ast.Node) {
		if f, ok := n.(*ast.FuncDecl); ok && s.test && probesPort(f) {
			t.Errorf("%s: %s uses the address of a listener that it closes: call ports.Reserve instead", at, f.Name)
		}
	})
}

// probesPort reports whether f opens a listener, reads its address, and closes it before the test ends.
func probesPort(f *ast.FuncDecl) bool {
	var listeners []string
	calls := map[string]bool{}
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.AssignStmt:
			if call, ok := n.Rhs[0].(*ast.CallExpr); ok && types.ExprString(call.Fun) == "net.Listen" {
				listeners = append(listeners, types.ExprString(n.Lhs[0]))
			}
		case *ast.DeferStmt:
			return f.Type.Results != nil // a helper returns before its test ends
		case *ast.CallExpr:
			name := types.ExprString(n.Fun)
			calls[name] = true
			return name != "t.Cleanup"
		}
		return true
	})
	for _, l := range listeners {
		if calls[l+".Addr"] && calls[l+".Close"] {
			return true
		}
	}
	return false
}
