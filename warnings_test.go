package millrace_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/suite"
)

const troublePage = "docs/run/trouble.md"

// The page has a row for each error code, for each alert, and for each warning in the log that does not say itself, behind a colon,
// what to do.
func TestPageHasAllTrouble(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	said := map[string]bool{ // whether the text needs a row
		"what you see": false, // head of the table

		// These are put together elsewhere.
		"DENIED": true, "UNBLOCKED": true, "RATE": true, "ERR max number of clients reached": true, "waits for a majority": true,
	}
	for _, alert := range regexp.MustCompile(`- alert: (\w+)`).FindAllStringSubmatch(textOf(t, "deploy/prometheus/alerts.yml"), -1) {
		said[alert[1]] = true
	}
	code := regexp.MustCompile(`^[A-Z]{3,} `)
	eachCall(t, func(_ string, on ast.Expr, method string, args []ast.Expr) {
		receiver, _ := on.(*ast.Ident)
		reply := receiver != nil && (receiver.Name == "http" || receiver.Name == "redis")
		switch text := constant(args[0]); {
		case method == "New" || method == "Errorf" || reply:
			switch word := strings.TrimSpace(code.FindString(text)); word {
			case "", "ERR", "TLS", "JSON": // ERR says nothing, the others are words
			default:
				said[word] = true
			}
		case method == "Log" && len(args) > 2: // the level is known when it runs
			text = constant(args[2])
			fallthrough
		case method == "Warn" || method == "Error":
			if text != "" {
				said[text] = !strings.Contains(text, ": ")
			}
		}
	})
	_, page, _ := strings.Cut(textOf(t, troublePage), "\n## Errors, alerts and warnings\n")
	rows := map[string]bool{}
	for _, row := range regexp.MustCompile(`(?m)^\| ([^|]+) \|`).FindAllStringSubmatch(page, -1) {
		for text := range strings.SplitSeq(row[1], "`, `") {
			text = strings.Trim(text, "`")
			rows[text] = true
			if _, is := said[text]; !is {
				t.Errorf("no node says %q", text)
			}
		}
	}
	for text, needed := range said {
		if needed && !rows[text] {
			t.Errorf("no row for %q", text)
		}
	}
}

// Errors and log records are read in a terminal, without the pages and without Markdown. Backquotes are in some of Redis' errors.
func TestErrorsAndRecordsArePlainText(t *testing.T) {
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

// eachCall hands over all calls of methods, and of functions of other packages, in the code of the program.
func eachCall(t *testing.T, fn func(path string, on ast.Expr, method string, args []ast.Expr)) {
	t.Helper()
	for _, top := range []string{"cmd", "commands", "internal", "replication", "resp", "server", "storage"} {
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
