// Package millrace_test holds what is true of the module as a whole: which package
// may import which.
package millrace_test

import (
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const (
	module = "github.com/millrace-io/millrace/"
	below  = "internal/"
)

// layer is a package and the packages of the module that it may import, by their
// dirs. Those below internal are named without that word.
type layer struct{ dir, imports string }

// layers lists the packages from the top down: a package may import only what its line
// names, and a line names only packages further down.
var layers = []layer{
	// measures and tests, from outside
	{"bench", "storage/vfs state/hashslot bench/load api/millrace/v1 front/overview state/keyspace ports syncx"},
	{"bench/load", ""},
	{"integration", ""},
	{"integration/chaos", ""},
	{"integration/golden", ""},
	{"integration/sim", ""},
	{"integration/chaos/workload", "integration/chaos/history front/overview"},
	{"integration/chaos/history", ""},
	{"integration/chaos/faultnet", ""},
	{"integration/node", "suite"},
	{"integration/soak", ""},

	// the bridge between messaging systems
	{"cmd/millrace-bridge", "redact bridge bridge/routes nearest release server/config"},
	{"bridge", "bridge/routes bridge/systems messaging"},
	{"bridge/routes", "bridge/expression bridge/systems messaging nearest textfile"},
	{"bridge/expression", "messaging nearest"},
	{"bridge/systems", "messaging messaging/kafka messaging/millrace messaging/nats messaging/rabbitmq nearest"},

	// programs to learn from
	{"examples/shop", "messaging messaging/eventstore messaging/millrace messaging/outbox messaging/request messaging/saga server server/config storage/vfs"},

	// the library for workers, which is a client
	{"messaging/saga", "messaging messaging/eventstore"},
	{"messaging/eventstore", "messaging messaging/millrace"},
	{"messaging/outbox", "messaging state/decode storage/log storage/vfs"},
	{"messaging/millracetest", "server server/config storage/vfs"},
	{"messaging/brokertest", "messaging"},
	{"messaging/request", "messaging"},
	{"messaging/millrace", "messaging state/filter"},
	{"messaging/kafka", "messaging"},
	{"messaging/nats", "messaging"},
	{"messaging/rabbitmq", "messaging"},
	{"messaging/middleware", "messaging"},
	{"messaging/telemetry", "messaging"},
	{"messaging/memory", "messaging"},
	{"messaging/pipeline", ""},
	{"messaging", "state/filter"},

	// the program, and how a node is put together
	{"cmd/millrace", "redact backup backup/archive commands/control storage/vfs backup/store cmd/millrace/top export front/overview redisconn redisimport nearest server server/config server/memory server/offline textfile"},
	{"cmd/millrace/top", "front/overview"},
	{"redisimport", "backup/merged groups state/idmp state/keyspace streams commands/control commands front/overview glob rdb redisconn resp/wire"},
	{"server", "state/topic server/routing streams release server/recorder front/history server/certs server/disk server/diagnostics server/supervisor machine textfile front/overview front/stats server/web server/config server/memory server/offline resp cluster replication replication/mesh commands/control commands front/pubsub front/tracking storage storage/log storage/vfs server/partitions server/membership server/backups server/archiver sentinel standby backup backup/archive backup/chain backup/store cluster/meta rpc syncx"},

	// the front: what people and clients meet
	{"server/web", "server/api server/console server/loopback front/stats front/overview"},
	{"server/console", "redisconn state/topic streams server/console/plot server/loopback front/stats front/overview glob resp/wire"},
	{"server/api", "redisconn server/loopback api/millrace/v1 front/overview jsonbytes state/topic"},
	{"server/console/plot", "front/overview front/stats"},
	{"server/loopback", "redisconn"},
	{"api/millrace/v1", ""},
	{"api/apitest", ""},
	{"server/backups", "server/archiver cluster/meta backup/archive state/hashslot tiered backup backup/schedule backup/store commands export rdb state/keyspace front/overview replication server/config server/disk server/partitions replication/mesh rpc standby syncx"},
	{"server/archiver", "broken backup backup/archive backup/chain cluster/meta front/stats replication server/config server/disk server/partitions state/hashslot storage replication/mesh rpc standby syncx"},
	{"standby", "backup backup/archive backup/chain broken cluster/meta commands front/overview front/stats replication replication/mesh rpc server/config state/keyspace storage storage/vfs syncx"},
	{"server/membership", "machine state/hashslot cluster cluster/meta commands front/overview front/pubsub replication replication/mesh replication/raftstore resp server/subcount server/certs server/config server/disk server/partitions server/supervisor storage storage/log storage/snapshot storage/vfs reshard rpc state/decode syncx"},
	{"reshard", "cluster cluster/meta commands front/overview replication replication/mesh reshard/placement rpc server/config server/routing state/hashslot state/keyspace syncx"},
	{"sentinel", "front/logins glob release replication/mesh resp resp/wire rpc syncx"},
	{"server/subcount", "front/pubsub replication/mesh rpc syncx"},
	{"server/certs", "front/stats server/config textfile"},
	{"server/supervisor", ""},
	{"server/recorder", "redact front/stats front/history front/overview commands replication/mesh rpc"},
	{"server/offline", "backup/merged state/topic backup/archive backup/chain front/overview replication/entry state/hashslot tiered storage/packs streams front/history backup cluster cluster/meta commands glob replication replication/mesh replication/raftstore server/config server/fsm server/routing state/blocking state/keyspace export storage storage/log storage/snapshot storage/vfs"},
	{"server/partitions", "dbmode resp/wire topics state/topic backup backup/chain forward state/hashslot tiered storage/snapshot commands front/stats front/pubsub front/tracking replication replication/raftstore resp server/config server/disk server/fsm server/diagnostics server/memory server/routing state/blocking state/keyspace storage/log backup/archive rpc syncx"},
	{"dbmode", "commands replication/mesh rpc state/keyspace syncx"},
	{"topics", "commands replication resp resp/wire server/routing state/hashslot state/keyspace state/topic streams syncx"},
	{"forward", "commands replication resp/wire server/routing state/decode state/hashslot replication/mesh rpc syncx"},
	{"server/memory", "front/stats syncx"},
	{"server/disk", "tiered replication replication/raftstore server/config server/fsm server/diagnostics state/keyspace storage storage/log storage/snapshot storage/vfs"},
	{"tiered", "front/overview state/topic commands front/stats machine replication replication/mesh rpc server/config state/decode state/keyspace storage/packs storage/snapshot storage/vfs streams syncx"},
	{"server/diagnostics", "state/topic redact commands front/stats front/overview resp server/config syncx"},
	{"server/fsm", "streams commands replication state/blocking state/keyspace"},
	{"server/config", "redact machine nearest textfile glob"},
	{"server/routing", "broken state/hashslot resp commands replication state/keyspace resp/wire syncx"},
	{"resp", "handoff front/inline front/stats replication commands front/pubsub front/tracking resp/wire syncx"},

	// the cluster, and the way to the log
	{"cluster", "reshard/placement state/hashslot replication replication/mesh cluster/meta state/blocking storage/vfs resp/wire rpc syncx"},
	{"rpc/rpctest", "replication/mesh rpc"},
	{"rpc", "replication/mesh state/decode syncx"},
	{"replication", "state/hashslot replication/entry state/blocking state/decode resp/wire broken handoff syncx"},
	{"replication/entry", ""},
	{"replication/mesh", ""},
	{"replication/mesh/meshtest", ""},
	{"replication/raftstore", "storage/snapshot storage/log"},

	// what the front and the commands share
	{"export", "backup/merged commands glob groups jsonbytes rdb state/idmp state/keyspace state/scheduled state/topic streams"},
	{"backup/merged", "commands groups state/idmp state/keyspace state/scheduled state/topic streams"},
	{"commands/commandstest", "state/keyspace streams front/stats commands/control commands front/pubsub front/tracking resp/wire"},
	{"commands/control", "front/stats front/pubsub front/tracking front/acl commands state/keyspace resp/wire"},
	{"commands", "state/topic state/filter redact broken state/hashslot front/logins state/pending front/inline front/acl front/stats front/pubsub front/tracking state/blocking state/keyspace state/collections state/hyperloglog state/geo groups state/idmp rdb state/scheduled streams state/lua resp/wire glob"},
	{"backup/schedule", "backup backup/store front/stats"},
	{"front/overview", "front/stats"},
	{"front/history", "front/stats storage/vfs"},
	{"front/stats", ""},
	{"front/acl", "glob"},
	{"front/pubsub", "glob"},
	{"front/tracking", ""},
	{"front/inline", ""},
	{"front/logins", ""},
	{"redisconn", "resp/wire"},

	// files
	{"backup/archive", "backup backup/chain backup/store"},
	{"backup/chain", "backup state/decode"},
	{"backup", "state/decode textfile"},
	{"backup/store", "storage/vfs"},
	{"backup/backuptest", ""},
	{"storage", "storage/vfs"},
	{"storage/storagetest", ""},
	{"storage/snapshot", "storage/steps storage/vfs"},
	{"storage/packs", "broken storage/steps storage/vfs"},
	{"storage/steps", "storage/vfs"},
	{"storage/log", "storage/vfs broken"},
	{"storage/vfs", ""},

	// the state of the cluster, and of a partition
	{"reshard/placement", ""},
	{"cluster/meta", "state/hashslot state/decode"},
	{"state/pending", "groups streams"},
	{"state/keyspace", "state/topic state/filter state/hashslot state/collections groups state/idmp state/scheduled streams state/decode state/trees"},
	{"state/topic", "broken state/decode state/hashslot state/idmp streams"},
	{"groups", "streams state/decode state/trees state/filter broken"},
	{"state/filter", "state/decode"},
	{"state/idmp", "streams state/decode state/trees"},
	{"state/scheduled", "state/decode state/trees"},
	{"rdb", "streams"},
	{"state/lua", "state/lua/exact"},
	{"state/collections", "state/decode"},
	{"state/blocking", "state/trees"},
	{"state/hyperloglog", ""},
	{"state/geo", ""},
	{"streams", "streams/slab state/trees"},
	{"streams/slab", ""},
	{"state/decode", ""},
	{"state/trees", ""},
	{"state/hashslot", ""},
	{"state/lua/exact", ""},
	{"resp/wire", ""},
	{"glob", ""},

	// tools
	{"broken", ""},
	{"certtest", ""},
	{"jsonbytes", ""},
	{"machine", ""},
	{"nearest", ""},
	{"redistest", "ports waittest"},
	{"ports", ""},
	{"redact", ""},
	{"release", ""},
	{"handoff", ""},
	{"syncx", ""},
	{"textfile", ""},
	{"waittest", "suite"},
	{"suite", ""},
}

// restrictedImports lists the libraries that only a few packages may import, so that they can be
// replaced. Tests are not held to it: they may check us against the library.
var restrictedImports = map[string][]string{
	"github.com/tidwall/redcon":               {"resp", "resp/wire", "sentinel"},
	"github.com/tidwall/btree":                {"state/trees"},
	"github.com/tidwall/wal":                  {"storage/storagetest"},
	"github.com/hashicorp/raft":               {"replication", "replication/mesh", "replication/raftstore", "storage/storagetest", "bench"},
	"github.com/KimMachineGun/automemlimit":   {"machine"},
	"github.com/klauspost/compress":           {"replication/mesh", "backup", "backup/archive", "backup/chain", "storage/packs"},
	"github.com/minio/minio-go":               {"backup/store"},
	"github.com/redis/go-redis":               {"integration", "messaging/millrace", "messaging/eventstore", "bridge/systems", "examples/shop", "redisconn", "cmd/millrace", "redisimport", "server/console", "server/api", "server/web"},
	"github.com/gomodule/redigo":              {}, // only a client under test
	"google.golang.org/grpc":                  {"server/api", "api/millrace/v1", "bench"},
	"google.golang.org/protobuf":              {"server/api", "api/millrace/v1", "api/apitest"},
	"github.com/bufbuild/protocompile":        {"api/apitest"},
	"github.com/anishathalye/porcupine":       {"integration/chaos/history"},
	"github.com/chromedp/chromedp":            {"integration"},
	"github.com/nats-io/nats.go":              {"bench", "messaging/nats", "bridge/systems"},
	"github.com/twmb/franz-go":                {"messaging/kafka", "bridge/systems"},
	"github.com/rabbitmq/amqp091-go":          {"messaging/rabbitmq", "bridge/systems"},
	"github.com/sony/gobreaker":               {"messaging/middleware"},
	"github.com/hashicorp/golang-lru":         {"messaging/middleware"},
	"golang.org/x/time":                       {"messaging/middleware", "server/api"},
	"go.opentelemetry.io/otel":                {"messaging/telemetry"},
	"github.com/HdrHistogram/hdrhistogram-go": {"bench"},
	"github.com/expr-lang/expr":               {"bridge/expression"},
	"go.yaml.in/yaml":                         {"server/config", "bridge/routes"},
	"github.com/spf13/viper":                  {"server/config"},
	"github.com/spf13/cobra":                  {"cmd/millrace"},
	"github.com/charmbracelet/x/ansi":         {"cmd/millrace", "cmd/millrace/top"},
	"charm.land/bubbletea":                    {"cmd/millrace/top"},
	"github.com/spf13/pflag":                  {"server/config", "cmd/millrace", "cmd/millrace-bridge"},
	"golang.org/x/term":                       {"cmd/millrace", "cmd/millrace-bridge"},
	"pgregory.net/rapid":                      {"storage/storagetest"},
	"go.uber.org/goleak":                      {"storage/storagetest"},
}

// pure are the packages that can be replayed: they do no I/O, read no clock and
// draw no random number, so they import nothing that does.
var (
	pure   = []string{"state/topic", "state/filter", "state/decode", "state/trees", "cluster/meta", "streams", "state/collections", "state/hyperloglog", "state/geo", "groups", "state/idmp", "rdb", "state/pending", "state/keyspace", "resp/wire", "glob", "state/lua", "state/lua/exact", "replication/entry"}
	impure = []string{"os", "net", "time", "context", "syscall", "io/fs", "log", "log/slog", "math/rand", "math/rand/v2", "crypto/rand", "hash/maphash"}
)

// once are the large packages that Go compiles once, as all their tests are in package ..._test. One in the package itself
// would have it compiled a second time for the tests, and each package between it and the others, and again for the race
// detector and the linters.
var once = []string{"commands", "groups", "state/keyspace"}

// source is a Go file of the module and what it imports.
type source struct {
	dir, file string
	pkg       string
	test      bool
	imports   []string
}

func TestEveryLineNamesOnlyLowerLayers(t *testing.T) {
	for i, f := range layers {
		for _, imported := range strings.Fields(f.imports) {
			if at := indexOf(imported); at <= i {
				t.Errorf("layer %s may import %s, which stands above it or nowhere", f.dir, imported)
			}
		}
	}
}

func TestImportsPointDown(t *testing.T) {
	for _, s := range sources(t) {
		at := indexOf(s.dir)
		if at < 0 {
			if s.dir != "." {
				t.Errorf("%s: dir %s has no line in the layers of layers_test.go", s.file, s.dir)
			}
			continue
		}
		for _, imported := range s.imports {
			dir, ours := dirOf(imported)
			if ours && !mayImport(s, at, dir) {
				t.Errorf("%s imports %s: not among what %s may import (layers_test.go)", s.file, dir, s.dir)
			}
		}
	}
}

func TestEveryPermissionIsNeeded(t *testing.T) {
	used := map[[2]string]bool{}
	for _, s := range sources(t) {
		for _, imported := range s.imports {
			if dir, ours := dirOf(imported); ours && !s.test {
				used[[2]string{s.dir, dir}] = true
			}
		}
	}
	for _, f := range layers {
		for _, imported := range strings.Fields(f.imports) {
			if !used[[2]string{f.dir, imported}] {
				t.Errorf("%s need not import %s: tests may import what is further down without a permission", f.dir, imported)
			}
		}
	}
}

// mayImport lets tests also import their own package, every one further down, and what is made for tests.
func mayImport(s source, at int, imported string) bool {
	if slices.Contains(strings.Fields(layers[at].imports), imported) {
		return true
	}
	return s.test && indexOf(imported) >= at || s.test && (strings.HasSuffix(imported, "test") || imported == "messaging/memory" || imported == "integration/node")
}

func TestRestrictedLibrariesHaveFewImporters(t *testing.T) {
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
	for _, s := range sources(t) {
		if s.test && slices.Contains(once, s.dir) && !strings.HasSuffix(s.pkg, "_test") {
			t.Errorf("%s is in package %s: make it a test from outside, or of a small package", s.file, s.pkg)
		}
	}
}

func TestEveryPackageHasItsDoc(t *testing.T) {
	seen := map[string]bool{}
	for _, s := range sources(t) {
		if seen[s.dir] || s.dir == "." {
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

// dirOf returns the dir of a package of this module, as layers has it.
func dirOf(imported string) (dir string, ours bool) {
	dir, ours = strings.CutPrefix(imported, module)
	return strings.TrimPrefix(dir, below), ours
}

// indexOf is the place of a dir in layers, -1 for none.
func indexOf(dir string) int {
	return slices.IndexFunc(layers, func(f layer) bool { return f.dir == dir })
}

// sources reads the imports of every Go file, whatever its build constraints.
func sources(t *testing.T) []source {
	t.Helper()
	var out []source
	err := filepath.WalkDir(".", func(file string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			_, err := os.Stat(filepath.Join(file, "go.mod"))
			if file != "." && (err == nil || strings.HasPrefix(entry.Name(), ".") || entry.Name() == "testdata") { // err == nil: another module
				return filepath.SkipDir
			}
			return nil
		}
		if path.Ext(file) == ".go" {
			out = append(out, read(t, filepath.ToSlash(file)))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func read(t *testing.T, file string) source {
	t.Helper()
	parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ImportsOnly)
	if err != nil {
		t.Fatal(err)
	}
	s := source{dir: strings.TrimPrefix(path.Dir(file), below), file: file, pkg: parsed.Name.Name, test: strings.HasSuffix(file, "_test.go")}
	for _, spec := range parsed.Imports {
		imported, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			t.Fatal(err)
		}
		s.imports = append(s.imports, imported)
	}
	return s
}
