//go:build linux

package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// bench is one run of the benchmarks.
type bench struct {
	dir            string // directory for all files of the run; removed at the end
	executable     string // path of this executable
	millrace       string // paths of the binaries; "" if not installed
	release        string
	redis          string
	valkey         string
	redisBenchmark string
	nats           string
	kvrocks        string
	etcd           string
	rabbitmq       string
	postgres       string
	rounds         int
	scale          float64
	profiles       []string         // profiling flags for Millrace
	dayPlot        string           // output file for the disk/three/day chart; "" for none
	hosts          []string         // network namespaces from -hosts, as name=address
	half           float64          // cached result of halfOfRedis
	clusters       map[kind]*server // running clusters, which are stopped at the end
}

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func run() error {
	var (
		pattern = flag.String("case", "", "in place of the report for users, run the cases whose names match this regular expression, and show their goals")
		faults  = flag.String("faults", "", "in place of the report for users, compare with etcd under the disk and network faults whose names match this regular expression")
		delays  = flag.String("delays", "", "like -faults, for the latency with slow syncs and links")
		list    = flag.Bool("list", false, "list the cases and their goals")
		rounds  = flag.Int("rounds", 7, "rounds of each case; long cases have fewer")
		scale   = flag.Float64("scale", 1, "size of the work: 0.01 shows in seconds that every case runs")
		write   = flag.String("write", "", "write the report for users into this directory, as benchmarks.md with a picture")
		plot    = flag.String("plot", "", "write the p99 of each minute of disk/three/day into this file, as SVG")
		hosts   = flag.String("hosts", "", "run the nodes of spread/... in these network namespaces, six at least: \"name=address name=address ...\"")
		binary  = flag.String("millrace", "", "measure this binary instead of building one")
		release = flag.String("release", "", "compare with this binary of an earlier version in the cases bytes/..., cost/... and long/...")
		cpu     = flag.String("cpuprofile", "", "make Millrace write a CPU profile to this file; each start overwrites it")
		trace   = flag.String("trace", "", "make Millrace write an execution trace to this file; each start overwrites it")
		silent  = flag.String("echo", "", "measure nothing, but run the echo service of the cases api/... at this address")
		nothing = flag.String("bare", "", "measure nothing, but run the bare server of the cases limit/... at this address")
	)
	flag.Parse()
	if *silent != "" {
		return serveEcho(*silent)
	}
	if *nothing != "" {
		return serveBare(*nothing)
	}
	if err := checkFlags(*rounds, *scale, flag.Args(), *pattern, *faults, *delays, *write); err != nil {
		return err
	}
	chosen, caseErr := choose("-case", *pattern, cases(), func(c *testCase) string { return c.name })
	chosenFaults, faultErr := choose("-faults", *faults, faultCases(), func(c *faultCase) string { return c.name })
	chosenDelays, delayErr := choose("-delays", *delays, delayCases(), func(c *delayCase) string { return c.name })
	err := errors.Join(caseErr, faultErr, delayErr)
	if err != nil {
		return err
	}
	if *list {
		listCases(os.Stdout, chosen)
		return nil
	}
	if *pattern == "" {
		chosen = slices.DeleteFunc(chosen, func(c *testCase) bool { return !isHeadline(c) })
	}
	if err := raiseFileLimit(); err != nil {
		return err
	}
	b := &bench{rounds: *rounds, scale: *scale, millrace: *binary, release: *release, dayPlot: *plot, hosts: strings.Fields(*hosts), clusters: make(map[kind]*server)}
	if *cpu != "" {
		b.profiles = append(b.profiles, "--cpuprofile", *cpu)
	}
	if *trace != "" {
		b.profiles = append(b.profiles, "--trace", *trace)
	}
	if b.dir, err = os.MkdirTemp("", "millrace-bench-"); err != nil {
		return err
	}
	defer os.RemoveAll(b.dir)
	defer b.stopClusters()
	if err := b.find(); err != nil {
		return err
	}
	if *faults != "" || *delays != "" {
		reportMissing(map[string]string{"etcd": b.etcd})
		if *faults != "" {
			return b.runFaults(chosenFaults)
		}
		return b.runDelays(chosenDelays)
	}
	reportMissing(map[string]string{
		"redis-server": b.redis, "valkey-server": b.valkey, "redis-benchmark": b.redisBenchmark, "nats-server": b.nats, "rabbitmq-server": b.rabbitmq,
		"postgres": b.postgres,
	})
	var results []*result
	for _, c := range chosen {
		r, err := b.runCase(c)
		if errors.Is(err, errNotInstalled) {
			fmt.Fprintf(os.Stderr, "skip %s: %v\n", c.name, err)
			continue
		}
		if err != nil {
			return err
		}
		results = append(results, r)
		if *pattern != "" {
			printResult(os.Stdout, r)
		}
	}
	if *pattern != "" {
		printTables(os.Stdout, results)
		return nil
	}
	if err := b.printReport(os.Stdout, results); err != nil || *write == "" {
		return err
	}
	return b.writePage(*write, results)
}

// find locates the binaries of the baseline servers, and builds Millrace unless -millrace is given.
func (b *bench) find() error {
	var err error
	if b.executable, err = os.Executable(); err != nil {
		return err
	}
	b.redis, b.redisBenchmark, b.nats = findProgram("redis-server"), findProgram("redis-benchmark"), findProgram("nats-server")
	b.valkey, b.kvrocks = findProgram("valkey-server"), findProgram("kvrocks")
	b.etcd, b.rabbitmq, b.postgres = findProgram("etcd"), findRabbitMQ(), findPostgres()
	if b.nats != "" && regexp.MustCompile(`^2\.(\d|1[01])\.`).MatchString(version(b.nats)) {
		fmt.Fprintln(os.Stderr, "nats-server before 2.12 is skipped: it has no atomic batches")
		b.nats = ""
	}
	if b.millrace != "" {
		return nil
	}
	b.millrace = filepath.Join(b.dir, "millrace")
	build := exec.Command("go", "build", "-o", b.millrace, "github.com/millrace-io/millrace/cmd/millrace")
	build.Stderr = os.Stderr
	if err := build.Run(); err != nil {
		return fmt.Errorf("build millrace: %w", err)
	}
	return nil
}

// reportMissing warns of each program whose path is empty.
func reportMissing(paths map[string]string) {
	for name, path := range paths {
		if path == "" {
			fmt.Fprintf(os.Stderr, "%s is not installed: cases that need it are skipped or have no ratio\n", name)
		}
	}
}

// findProgram returns the path of a program in PATH or GOPATH/bin, or "" if there is none.
func findProgram(name string) string {
	if path, err := exec.LookPath(name); err == nil {
		return path
	}
	out, err := exec.Command("go", "env", "GOPATH").Output()
	if err != nil {
		return ""
	}
	path, err := exec.LookPath(filepath.Join(strings.TrimSpace(string(out)), "bin", name))
	if err != nil {
		return ""
	}
	return path
}

// installed returns the subset of kinds whose binaries are installed.
func (b *bench) installed(kinds []kind) []kind {
	return slices.DeleteFunc(slices.Clone(kinds), func(k kind) bool { return b.program(k) == "" })
}

// program returns the path of a server's binary, or "" if it is not installed.
func (b *bench) program(k kind) string {
	return map[kind]string{
		millrace: b.millrace, millraceOnePartition: b.millrace, redisPort: b.millrace, redis: b.redis, jetstream: b.nats, jetstreamSynced: b.nats, echo: b.executable, bare: b.executable,
		millraceInMemory: b.millrace, millraceNoArchive: b.millrace, kvrocks: b.kvrocks, valkey: b.valkey, etcd: b.etcd, rabbitmq: b.rabbitmq,
		redisInMemory: b.redis, released: b.release, postgres: b.postgres,
	}[k]
}
