package main

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// test is one invocation of a test binary, which a soak round runs with a new seed.
type test struct {
	pkgDir string // package directory
	run    string // pattern for go test -run
	args   string // arguments for the test binary; % is replaced by the seed
	fuzz   bool   // run names a fuzz target
	timed  bool   // runs exclusively, and gets -strict on an idle machine
}

// arguments returns the arguments for the test binary.
func (t test) arguments(seed string) []string {
	if t.fuzz {
		return []string{"-test.run=^$", "-test.fuzz=" + t.run, "-test.fuzztime=200000x", "-test.parallel=1"}
	}
	return append([]string{"-test.run=" + t.run}, strings.Fields(strings.ReplaceAll(t.args, "%", seed))...)
}

// repeat returns the command that reproduces the test from the module root. For a fuzz target, the command first copies the failing
// input from dir to the target's testdata.
func (t test) repeat(dir, seed string, race bool) string {
	command := "go test -tags gate -count 1"
	if race {
		command += " -race"
	}
	if t.fuzz {
		return fmt.Sprintf("cp -r %s/testdata %s/ && %s ./%s -run '%s'", dir, t.pkgDir, command, t.pkgDir, t.run)
	}
	return fmt.Sprintf("%s ./%s -run '%s' -args %s", command, t.pkgDir, t.run, strings.ReplaceAll(t.args, "%", seed))
}

// search is a named set of randomized tests that look for bugs. Successive rounds cycle through its tests.
type search struct {
	name  string
	tests []test
}

// searches returns all sets of randomized tests that soak runs. To add a set, add a line to the list below.
func searches() ([]search, error) {
	targets, err := testsWith(`(?m)^func (Fuzz\w+)\(`, "", true)
	if err != nil {
		return nil, err
	}
	properties, err := testsWith(`(?m)^func (Test\w+)\(t \*testing\.T\) \{\n(?:[^}\n].*\n|\n)*?\t+rapid\.Check\(`, "-rapid.seed=% -rapid.checks=3000 -rapid.nofailfile", false)
	if err != nil {
		return nil, err
	}
	return []search{
		{"chaos", []test{{pkgDir: "integration/chaos", run: "^TestChaos$", args: "-seed=% -loops=-1 -backups"}}},
		{"chaos, four partitions", []test{{pkgDir: "integration/chaos", run: "^TestChaos$", args: "-seed=% -loops=-1 -partitions=4 -backups -topics"}}},
		{"chaos while partitions change", []test{{pkgDir: "integration/chaos", run: "^TestChaosWhilePartitionsChange$", args: "-seed=% -loops=-1 -nodes=5"}}},
		{"partitions split, merge and move", []test{{pkgDir: "integration/sim", run: "^Test.*PartitionsChange", args: "-seed=% -faults=8"}}},
		{"failed stores and late messages", []test{
			{pkgDir: "replication", run: "^TestStoresFailAndMessagesAreLate$", args: "-fault-seed=% -fault-seeds=4"},
			{pkgDir: "integration/sim", run: "^TestRaftFaultsDuringMembershipChanges$", args: "-seed=%"},
		}},
		{"pairs of queue settings", []test{{pkgDir: "integration/settings", run: "^TestEachPair", args: "-seed=% -seeds=10"}}},
		{"topics", []test{
			{pkgDir: "integration/sim", run: "^TestTopic(UnderFaults|WhileShardsMove|ThroughAnUpgrade)$", args: "-seed=% -faults=8"},
			{pkgDir: "integration/chaos", run: "^TestChaosWhilePartitionsChange$", args: "-seed=% -loops=-1 -nodes=5 -topics"},
			{pkgDir: "integration/chaos", run: "^TestChaosOnBadDisks$", args: "-seed=% -loops=-1 -partitions=3 -topics"},
		}},
		{"damaged packs", []test{{pkgDir: "integration/damage", run: "^TestOperator", args: "-seed=% -seeds=10"}}},
		{"conservation of jobs", []test{{pkgDir: "integration/sim", run: "^TestJobsAreConserved$", args: "-seed=% -job-steps=3000"}}},
		{"workflows", []test{
			{pkgDir: "integration/settings", run: "^Test(Whole)?Workflows", args: "-seed=% -seeds=4"},
			{pkgDir: "integration/sim", run: "^TestWorkflows", args: "-seed=%"},
		}},
		{"credentials", []test{{pkgDir: "integration/sim", run: "^TestCredentials", args: "-seed=% -credential-steps=1000"}}},
		{"keyed streams", []test{
			{pkgDir: "integration/sim", run: "^TestKeyed", args: "-seed=% -job-steps=2000"},
			{pkgDir: "internal/state/keyed", run: "^TestIndexAgreesWithModel$", args: "-seed=%"},
			{pkgDir: "commands", run: "^Test(EachDuplicateIsCovered|ReadersRebuild)", args: "-rapid.seed=% -rapid.checks=1000"},
		}},
		{"chaos across takeovers", []test{{pkgDir: "integration/chaos", run: "^TestChaosAcrossTakeovers$", args: "-seed=% -loops=-1 -partitions=3 -takeovers=3 -topics"}}},
		{"archive and standby", []test{{pkgDir: "integration/sim", run: "^Test(ArchiveUnderFaults|SwitchesLoseNothing|NoSplitBrain|PromoteWaitsForSilence|DemotionWithoutABucket|PausedArchiveHasANamedGap)$", args: "-seed=%"}}},
		{"everything on", []test{
			{pkgDir: "integration/sim", run: "^TestEverything$", args: "-seed=%"},
			{pkgDir: "integration/chaos", run: "^TestChaosWithEverything$", args: "-seed=% -loops=-1"},
		}},
		{"timing", []test{
			{pkgDir: "integration/chaos", run: "^Test(RollingRestartIsSmooth|FollowerCatchesUp)$", args: "-seed=%", timed: true},
			{pkgDir: "integration/chaos", run: "^TestFailoverIsLatency$", args: "-seed=% -failovers=20", timed: true},
			{pkgDir: "integration/clients", run: "^TestRecommendedClientSetups$", args: "-seed=%", timed: true},
		}},
		{"chaos on bad disks", []test{{pkgDir: "integration/chaos", run: "^TestChaosOnBadDisks$", args: "-seed=% -loops=-1 -backups"}}},
		{"availability", []test{
			{pkgDir: "integration/chaos", run: "^TestAvailabilityDuringFaults$", args: "-seed=% -test.skip=/^[5s]", timed: true},
			{pkgDir: "integration/chaos", run: "^TestAvailabilityDuringFaults$", args: "-seed=% -test.skip=/^[3s]", timed: true},
			{pkgDir: "integration/chaos", run: "^TestAvailabilityDuringFaults$", args: "-seed=% -test.skip=/^[35]", timed: true},
		}},
		{"availability, simulated", []test{{pkgDir: "integration/sim", run: "^TestQuorumServesBesideAFaultyNode$", args: "-seed=%"}}},
		{"chaos with partial faults", []test{{pkgDir: "integration/chaos", run: "^TestChaosOnBadDisks$", args: "-seed=% -loops=-1 -partitions=3 -partial -longest=8s"}}},
		{"upgrade from the last release", []test{{pkgDir: "integration/chaos", run: "^TestUpgradeFromARelease$", args: "-seed=% -loops=-1 -partitions=3"}}},
		{"simulation", []test{{pkgDir: "integration/sim", run: "^Test(Sim|DeepPipelines|FetchingGoesOnAfterABreak|WorkQueuesUnderFaults|DiskStatesFromDifferentTimes|SnapshotFreesSpaceOnAFullDisk|PowerLossLosesNothing|CopiedDataDirsNeverDiffer|BackupUnderFaults|BackupIsAConsistentCut)$", args: "-seed=% -faults=8"}}},
		{"stalls and broken links", []test{{pkgDir: "replication", run: "^TestDisksStallAndLinksBreak$", args: "-stall-seed=% -stall-seeds=300"}}},
		{"leaders die when nodes are back", []test{{pkgDir: "replication", run: "^TestLeaderDiesWhenANodeIsJustBack$", args: "-return-seed=% -return-seeds=1000"}}},
		{"differential", []test{{pkgDir: "integration/differential", run: "^(TestDifferential|TestCollectionsAfterRestart)$", args: "-seed=% -loops=-1 -differential-commands=20000"}}},
		{"blocked clients", []test{{pkgDir: "server/assembly", run: "^TestScenesOfBlockedClients", args: "-scene-seed=% -scenes=1000"}}},
		{"import", []test{{pkgDir: "integration/migrate", run: "^TestImportDifferential$", args: "-seed=% -import-commands=20000"}}},
		{"kill -9", []test{{pkgDir: "integration/crash", run: "^TestKill", args: "-seed=% -loops=-1 -cycles=5"}}},
		{"WATCH, SCAN, caches", []test{{pkgDir: "integration/standalone", run: "^(TestWatch|TestScanWhile|TestCachesAreNeverStale|Test.*AcrossLoops)", args: "-seed=% -loops=-1"}}},
		{"workers of the Go library", []test{{pkgDir: "messaging/millrace", run: "^TestMessagesSurviveCrashesOfWorkersAndServer$", args: "-seed=%"}}},
		{"event store", []test{{pkgDir: "messaging/eventstore", run: "^(TestStoreIsAsItsTwin|TestWritersKeepTheirEvents)$", args: "-seed=%"}}},
		{"sagas", []test{{pkgDir: "messaging/saga", run: "^TestSagasEndAsTheirTwins$", args: "-seed=% -sagas=200"}}},
		{"bridge", []test{{pkgDir: "cmd/millrace-bridge", run: "^TestBridgeIsKilled$", args: "-seed=% -kills=20"}}},
		{"orders of the example shop", []test{{pkgDir: "examples/shop", run: "^TestBooksBalance$", args: "-seed=% -faults=20"}}},
		{"calls of the API", []test{{pkgDir: "integration/web", run: "^TestAPI(FollowsThroughKills|ConsumersBreak)$", args: "-seed=% -cycles=5"}}},
		{"programs of Lua", []test{{pkgDir: "internal/state/lua", run: "^TestGeneratedPrograms$", args: "-seed=% -programs=10000"}}},
		{"random commands", []test{{pkgDir: "commands", run: "^Test(Random|PacksChangeNoAnswer)", args: "-random-seed=% -random-commands=100000"}}},
		{"crashes of the storage", []test{
			{pkgDir: "storage/log", run: "Crash|PowerLoss", args: "-seed=%"},
			{pkgDir: "storage/snapshot", run: "Crash", args: "-seed=%"},
			{pkgDir: "server/assembly", run: "PowerLoss|Kill|FailedLog", args: "-seed=%"},
		}},
		{"properties", properties},
		{"fuzzing", targets},
	}, nil
}

// testsWith returns the module's tests whose source matches a pattern. The pattern's capture group is the test name.
func testsWith(pattern, args string, fuzz bool) (found []test, err error) {
	names := regexp.MustCompile(pattern)
	err = filepath.WalkDir(".", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Name() == "node_modules" {
			return fs.SkipDir
		}
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := os.ReadFile(path)
		for _, match := range names.FindAllSubmatch(source, -1) {
			found = append(found, test{pkgDir: filepath.ToSlash(filepath.Dir(path)), run: "^" + string(match[1]) + "$", args: args, fuzz: fuzz})
		}
		return err
	})
	return found, err
}
