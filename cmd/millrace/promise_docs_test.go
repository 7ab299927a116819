package main

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
)

// userDocs holds the text of README.md, of each page of the manual or beside a package, and of each Go file of the examples.
type userDocs []string

func readUserDocs(t *testing.T) (docs userDocs) {
	root := os.DirFS("../..")
	for _, top := range []string{"README.md", "docs", "examples", "messaging/README.md", "cmd/millrace-bridge/README.md"} {
		must.OK(t, fs.WalkDir(root, top, func(file string, _ fs.DirEntry, err error) error {
			isPage := path.Ext(file) == ".md"
			isExample := path.Ext(file) == ".go" && !strings.HasSuffix(file, "_test.go")
			if isPage || isExample {
				docs = append(docs, string(must.Get(fs.ReadFile(root, file))(t)))
			}
			return err
		}))
	}
	return docs
}

// goLine matches a line of goNames, and captures its package, its name there, and its field or method, if any.
var goLine = regexp.MustCompile(`^go \w+ \(?\*?([\w/]+)\.(\w+)\)?(?:\.(\w+))?: `)

// shows reports whether a text uses the package of a line of goNames, and has its name as code. Pages
// omit imports, and often the types of variables, so this can also match a namesake.
func (docs userDocs) shows(line string) bool {
	parts := goLine.FindStringSubmatch(line)
	pkg, name, member := parts[1], parts[2], parts[3]
	qualifier := `\b` + path.Base(pkg) + `\.`
	uses := regexp.QuoteMeta(module + pkg + `"`)
	if strings.HasPrefix(pkg, "messaging") { // server and config are also names of variables
		uses += "|" + qualifier + "[A-Z]"
	}
	code := "(" + qualifier + "|`\\*?)" + name + `\b`
	if member != "" {
		code = "[.`]" + member + `\b|\b` + member + ":"
	}
	usesPackage, hasName := regexp.MustCompile(uses), regexp.MustCompile(code)
	return slices.ContainsFunc(docs, func(text string) bool { return hasName.MatchString(text) && usesPackage.MatchString(text) })
}

func TestReleaseRecordsOnlyGoNamesThatDocsShow(t *testing.T) {
	docs := readUserDocs(t)
	for line, want := range map[string]bool{
		"go func messaging/millrace.Open: func()":                  true,
		"go var messaging.ErrUnconfirmed: error":                   true,
		"go field messaging/millrace.TopicSettings.Unset: int":     true,
		"go method (*messaging/millrace.Broker).Configure: func()": true,
		"go func server.OpenFS: func()":                            true,
		"go method storage/vfs.OpKind.Changes: func()":             true,
		"go field messaging/millrace.Entry.RandomID: bool":         false,
		"go func messaging.ClassifyMarked: func()":                 false,
		"go func server.Run: func()":                               false,
		"go field server/config.Config.Partitions: int":            false,
	} {
		if got := docs.shows(line); got != want {
			t.Errorf("%s: shown is %t, want %t", line, got, want)
		}
	}
}
