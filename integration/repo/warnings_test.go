package repo_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"log/slog"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
)

const troublePage = "docs/run/trouble.md"

// The troubleshooting page has a row for each error code, each alert and each code of a log warning, and for nothing else.
func TestPageHasAllTrouble(t *testing.T) {
	t.Chdir(root)
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	// These are not constant arguments of a call.
	exists := map[string]bool{
		"DENIED": true, "UNBLOCKED": true, "RATE": true, "ERR max number of clients reached": true, "raft-library-message": true,
		"ERR command not run": true, "ERR cannot read cold entries": true,
		"feed-deletions-missed": true, // the Go library logs it for the bridge
	}
	for _, alert := range regexp.MustCompile(`- alert: (\w+)`).FindAllStringSubmatch(textOf(t, "deploy/prometheus/alerts.yml"), -1) {
		exists[alert[1]] = true
	}
	errorCode := regexp.MustCompile(`^[A-Z]{3,} `)
	eachCall(t, func(path string, on ast.Expr, method string, args []ast.Expr) {
		receiver, _ := on.(*ast.Ident)
		reply := receiver != nil && (receiver.Name == "http" || receiver.Name == "redis" || receiver.Name == "redisconn")
		switch {
		case method == "New" || method == "Errorf" || reply:
			switch word := strings.TrimSpace(errorCode.FindString(constant(args[0]))); word {
			case "", "ERR", "TLS", "JSON", "RDB", "AOF", "HTTP", "RPC", "YAML": // ERR is generic, and the others are not codes
			default:
				exists[word] = true
			}
		case receiver != nil && receiver.Name == "status": // a gRPC error
		case method == "Log" && len(args) > 2 && path != filepath.Join("replication", "raft_logger.go"): // the level is computed
			args = args[2:]
			fallthrough
		case method == "Warn" || method == "Error":
			if len(args) < 3 || constant(args[1]) != "code" || !logCode.MatchString(constant(args[2])) {
				t.Errorf("%s: the warning %q needs a constant kebab-case code as its first attribute", path, constant(args[0]))
				return
			}
			exists[constant(args[2])] = true
		}
	})
	listed := map[string]bool{}
	for _, row := range regexp.MustCompile("(?m)^\\| `([^|]+)` \\|").FindAllStringSubmatch(textOf(t, troublePage), -1) {
		for name := range strings.SplitSeq(row[1], "`, `") {
			listed[name] = true
			if !exists[name] {
				t.Errorf("%s lists %q, which no node reports", troublePage, name)
			}
		}
	}
	for name := range exists {
		if !listed[name] {
			t.Errorf("%s has no row for %q", troublePage, name)
		}
	}
}

var logCode = regexp.MustCompile(`^[a-z]+(-[a-z]+)+$`)

// Errors and log records are read in a terminal, without the pages and without Markdown. Backquotes are in some of Redis' errors.
func TestErrorsAndRecordsArePlainText(t *testing.T) {
	t.Chdir(root)
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	page := regexp.MustCompile(`\]\(|\*\*|\.md\b|docs/`)
	texts := 0
	eachCall(t, func(path string, _ ast.Expr, method string, args []ast.Expr) {
		switch method {
		case "New", "Errorf", "Debug", "Info", "Warn", "Error":
		default:
			return
		}
		for _, arg := range args {
			text := constant(arg)
			if text != "" {
				texts++
			}
			if page.MatchString(text) || strings.Contains(text, "`") && !strings.HasPrefix(text, "ERR ") {
				t.Errorf("%s: %q", path, text)
			}
		}
	})
	if texts < 1000 {
		t.Errorf("found only %d texts", texts)
	}
}

// A JSON record would have such a key twice, and most parsers keep the last value.
func TestAttributesDoNotRepeatTheKeysOfARecord(t *testing.T) {
	t.Chdir(root)
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	eachCall(t, func(path string, _ ast.Expr, method string, args []ast.Expr) {
		if !slices.Contains([]string{"Debug", "Info", "Warn", "Error"}, method) {
			return
		}
		for i := 1; i < len(args); i += 2 {
			if key := constant(args[i]); key == slog.TimeKey || key == slog.LevelKey || key == slog.MessageKey {
				t.Errorf("%s: the record %q has an attribute named %q", path, constant(args[0]), key)
			}
		}
	})
}

// eachCall calls fn for each call of a method, or of another package's function, in non-test code.
func eachCall(t *testing.T, fn func(path string, on ast.Expr, method string, args []ast.Expr)) {
	t.Helper()
	for _, top := range []string{"cmd", "commands", "internal", "messaging/bridge", "replication", "resp", "server", "storage"} {
		err := filepath.WalkDir(top, func(path string, d fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") || strings.Contains(path, "storagetest") {
				return err
			}
			file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
			if err != nil {
				return err
			}
			ast.Inspect(file, func(n ast.Node) bool {
				if call, ok := n.(*ast.CallExpr); ok && len(call.Args) > 0 {
					if method, ok := call.Fun.(*ast.SelectorExpr); ok {
						fn(path, method.X, method.Sel.Name, call.Args)
					}
				}
				return true
			})
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

// constant returns a text that is written in one or more parts, "" for anything else.
func constant(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(e.Value)
		return text
	case *ast.BinaryExpr:
		return constant(e.X) + constant(e.Y)
	}
	return ""
}
