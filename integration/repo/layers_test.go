package repo_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

const module = "github.com/millrace-io/millrace/"

// root is the module's directory. Each test changes to it: go test would not see a change made in
// TestMain, and would reuse cached results after files have changed.
const root = "../.."

// layers lists directories from the top down. A package belongs to the innermost one that contains
// it. It may import that directory's packages and lower layers, but not the rest of its own line.
var layers = [][]string{
	{"bench"},
	{"cmd", "examples", "integration"},
	{"messaging/millracetest"},
	{"server", "messaging"},
	{"resp", "api", "internal/xqretry"},
	{"commands", "replication"},
	{"storage", "internal/state"},
	{"groups", "rdb"},
	{"streams", "internal/state/filter"},
	{"internal", "internal/state/decode", "internal/state/feature", "internal/state/trees"},
	{"resp/wire", "glob"},
}

// restrictedImports lists the libraries that only a few packages may import, so that they can be
// replaced. Tests are not held to it: they may check us against the library.
var restrictedImports = map[string][]string{
	"github.com/tidwall/redcon":               {"resp", "resp/wire", "server/cluster/sentinel"},
	"github.com/tidwall/btree":                {"internal/state/trees"},
	"github.com/tidwall/wal":                  {"storage/storagetest"},
	"github.com/hashicorp/raft":               {"replication", "replication/mesh", "replication/raftshim", "replication/raftstore", "replication/rafttest", "storage/storagetest", "bench"},
	"github.com/KimMachineGun/automemlimit":   {"internal/machine"},
	"github.com/klauspost/compress":           {"replication/mesh", "server/backup", "server/backup/archive", "server/backup/chain", "storage/packs"},
	"github.com/minio/minio-go":               {"server/backup/store/bucket"},
	"github.com/redis/go-redis":               {"bench", "integration/node", "messaging/millrace", "messaging/eventstore", "messaging/bridge/systems", "examples/shop", "internal/redisconn", "internal/testing/goredis", "internal/xqreply", "internal/xqretry", "server/xq", "cmd/millrace", "cmd/millrace/client", "server/migrate/redisimport", "server/web/console", "server/web/api", "server/web"},
	"github.com/gomodule/redigo":              {}, // only a client under test
	"google.golang.org/grpc":                  {"server/web/api", "api/millrace/v1", "bench"},
	"google.golang.org/protobuf":              {"server/web/api", "api/millrace/v1", "api/apitest", "bench"},
	"github.com/bufbuild/protocompile":        {"api/apitest"},
	"github.com/anishathalye/porcupine":       {"integration/chaos/history"},
	"github.com/chromedp/chromedp":            {"integration/node/browser"},
	"github.com/nats-io/nats.go":              {"bench", "messaging/nats", "messaging/bridge/systems"},
	"github.com/twmb/franz-go":                {"messaging/kafka", "messaging/bridge/systems"},
	"github.com/rabbitmq/amqp091-go":          {"bench", "messaging/rabbitmq", "messaging/bridge/systems"},
	"github.com/robfig/cron":                  {"internal/cron"},
	"github.com/sony/gobreaker":               {"messaging/middleware"},
	"github.com/hashicorp/golang-lru":         {"messaging/middleware"},
	"golang.org/x/time":                       {"messaging/middleware", "server/web/api"},
	"go.opentelemetry.io/otel":                {"messaging/telemetry"},
	"github.com/HdrHistogram/hdrhistogram-go": {"bench", "cmd/millrace/loadtest"},
	"github.com/golang-jwt/jwt":               {"server/web/readtoken", "examples/answer"},
	"github.com/tidwall/gjson":                {"server/xq/records", "internal/jsonbytes"},
	"github.com/expr-lang/expr":               {"messaging/bridge/expression"},
	"go.yaml.in/yaml":                         {"server/config", "messaging/bridge/routes"},
	"github.com/spf13/viper":                  {"server/config"},
	"github.com/spf13/cobra":                  {"cmd/millrace"},
	"github.com/charmbracelet/x/ansi":         {"cmd/millrace", "cmd/millrace/admin", "cmd/millrace/top"},
	"charm.land/bubbletea":                    {"cmd/millrace/top"},
	"github.com/spf13/pflag":                  {"server/config", "cmd/millrace", "cmd/millrace-bridge"},
	"golang.org/x/term":                       {"cmd/millrace", "cmd/millrace-bridge"},
	"pgregory.net/rapid":                      {"storage/storagetest"},
	"go.uber.org/goleak":                      {"storage/storagetest"},
}

// pure are the packages that can be replayed: they do no I/O, read no clock and
// draw no random number, so they import nothing that does.
var (
	pure   = []string{"server/routing/topics/plan", "server/routing/topics/merge", "internal/state/topic", "internal/state/queueopts", "internal/state/filter", "internal/state/decode", "internal/state/feature", "internal/state/trees", "server/cluster/meta", "streams", "internal/state/collections", "internal/state/hyperloglog", "internal/state/geo", "groups", "internal/state/idmp", "internal/state/keyed", "internal/state/workflow", "rdb", "internal/state/pending", "internal/state/keyspace", "resp/wire", "glob", "internal/state/lua", "internal/state/lua/exact", "replication/entry"}
	impure = []string{"os", "net", "time", "context", "syscall", "io/fs", "log", "log/slog", "math/rand", "math/rand/v2", "crypto/rand", "hash/maphash"}
)

// once are the large packages that Go compiles once, as all their tests are in package ..._test. One in the package itself
// would have it compiled a second time for the tests, and each package between it and the others, and again for the race
// detector and the linters.
var once = []string{"commands", "groups", "internal/state/keyspace", "server/backup/offline", "server/web"}

// source is a Go file of the module and what it imports.
type source struct {
	dir, file string
	pkg       string
	test      bool
	imports   []string
	syntax    *ast.File
	positions *token.FileSet
}

func TestImportsPointDown(t *testing.T) {
	t.Chdir(root)
	for _, s := range sources(t) {
		own, depth := layerOf(s.dir)
		if depth < 0 {
			t.Errorf("%s is in no layer", s.file)
		}
		for _, imported := range s.imports {
			dir, ours := strings.CutPrefix(imported, module)
			other, otherDepth := layerOf(dir)
			switch {
			case !ours, other == own, otherDepth > depth:
			case s.test && (otherDepth == depth || isForTests(dir)):
			default:
				t.Errorf("%s imports %s, but %s is not below %s", s.file, dir, other, own)
			}
		}
	}
}

func isForTests(dir string) bool {
	return strings.HasSuffix(dir, "test") || strings.HasPrefix(dir, "internal/testing/") || dir == "integration/node"
}

func TestRestrictedLibrariesHaveFewImporters(t *testing.T) {
	t.Chdir(root)
	for _, s := range sources(t) {
		if s.test {
			continue
		}
		for _, imported := range s.imports {
			for library, dirs := range restrictedImports {
				if (imported == library || strings.HasPrefix(imported, library+"/")) && !slices.Contains(dirs, s.dir) {
					t.Errorf("%s imports %s, which comes in only by %v", s.file, imported, dirs)
				}
			}
		}
	}
}

func TestPurePackagesImportNothingImpure(t *testing.T) {
	t.Chdir(root)
	for _, s := range sources(t) {
		if s.test || !slices.Contains(pure, s.dir) {
			continue
		}
		for _, imported := range s.imports {
			if slices.Contains(impure, imported) {
				t.Errorf("%s imports %s: %s does no I/O and has no clock, no chance", s.file, imported, s.dir)
			}
		}
	}
}

func TestLargePackagesAreCompiledOnce(t *testing.T) {
	t.Chdir(root)
	for _, s := range sources(t) {
		if s.test && slices.Contains(once, s.dir) && !strings.HasSuffix(s.pkg, "_test") {
			t.Errorf("%s is in package %s: make it a test from outside, or of a small package", s.file, s.pkg)
		}
	}
}

func TestEveryPackageHasItsDoc(t *testing.T) {
	t.Chdir(root)
	seen := map[string]bool{}
	for _, s := range sources(t) {
		if seen[s.dir] {
			continue
		}
		seen[s.dir] = true
		if _, err := os.Stat(filepath.Join(filepath.Dir(filepath.FromSlash(s.file)), "doc.go")); err != nil {
			t.Errorf("package %s has no doc.go", s.dir)
		}
	}
	if len(seen) == 0 {
		t.Error("no package found: the test looks in the wrong place")
	}
}

// layerOf returns the directory in layers that a package belongs to, and its line, or -1.
func layerOf(dir string) (layer string, depth int) {
	for ; dir != "."; dir = path.Dir(dir) {
		if i := slices.IndexFunc(layers, func(line []string) bool { return slices.Contains(line, dir) }); i >= 0 {
			return dir, i
		}
	}
	return "", -1
}

// sources returns every Go file, whatever its build constraints.
func sources(t *testing.T) []source {
	t.Helper()
	all, err := parseSources()
	if err != nil {
		t.Fatal(err)
	}
	return all
}

var parseSources = sync.OnceValues(func() (all []source, err error) {
	err = filepath.WalkDir(".", func(file string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			_, err := os.Stat(filepath.Join(file, "go.mod"))
			if file != "." && (err == nil || strings.HasPrefix(entry.Name(), ".") || entry.Name() == "testdata" || entry.Name() == "node_modules") { // err == nil: another module
				return filepath.SkipDir
			}
			return nil
		}
		if path.Ext(file) != ".go" {
			return nil
		}
		s, err := parse(filepath.ToSlash(file))
		all = append(all, s)
		return err
	})
	return all, err
})

func parse(file string) (s source, err error) {
	s = source{dir: path.Dir(file), file: file, test: strings.HasSuffix(file, "_test.go"), positions: token.NewFileSet()}
	s.syntax, err = parser.ParseFile(s.positions, file, nil, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return s, err
	}
	s.pkg = s.syntax.Name.Name
	for _, spec := range s.syntax.Imports {
		imported, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			return s, err
		}
		s.imports = append(s.imports, imported)
	}
	return s, nil
}
