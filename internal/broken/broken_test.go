package broken_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/broken"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

const module = "github.com/millrace-io/millrace/"

// bugs lists the test that detects each bug. A single seed of a simulation can miss a bug, because the runtime decides the order of
// goroutines.
var bugs = []struct{ name, dir, test string }{
	{broken.ReplyBeforeCommit, "replication", "TestUncertain"},
	{broken.ReadWithoutBarrier, "replication", "TestFollowerWithoutALeader"},
	{broken.OldHeartbeatCounts, "replication", "TestOldAnswersProveNothing"},
	{broken.RetryOutOfOrder, "replication", "TestLostBatchesComeAgainInOrder"},
	{broken.WaiterServedTwice, "replication", "TestWaiterIsServedOnceThoughWokenTwice"},
	{broken.ReplayNotSilent, "replication", "TestReplayEmitsNothing"},
	{broken.EarlyEntryRejected, "replication", "TestLeaderHasNoSpaceForASentEntry"},
	{broken.EarlyEntryCommitted, "replication", "TestLeaderRestartsWithoutASentEntry"},
	{broken.EarlyConfirmsRead, "replication", "TestWithheldResponsesConfirmNoRead"},
	{broken.OldTermReused, "replication", "TestCopiesFromDifferentTimesNeverDiverge"},
	{broken.UnstoredConfiguration, "replication", "TestStoresFailAndMessagesAreLate/StoreLogs_of_a_configuration"},
	{broken.EarlyResponseCounts, "replication/mesh", "TestEarlyResponseWaitsForTheLeadersSync"},
	{broken.EarlyInAnyTerm, "replication/raftshim", "TestEarlyAppends"},
	{broken.BatchImportedTwice, "commands", "TestHalvesAgreeWithTheWhole"},
	{broken.SkipsOneMore, "commands", "TestTranscripts/xq_rules.txt"},
	{broken.TwoOwners, "commands", "TestTranscripts/xq_rules.txt"},
	{broken.BatchStaysInFlight, "commands", "TestTranscripts/xq_rules.txt"},
	{broken.WindowEndsEarly, "commands", "TestTranscripts/xq_rules.txt"},
	{broken.RetentionOutOfOrder, "integration/settings", "TestEachPairKeepsThePromisesOrIsReported/compacted"},
	{broken.QueueUnordered, "integration/settings", "TestEachPairKeepsThePromisesOrIsReported/compacted"},
	{broken.RetentionDeletesJobs, "integration/settings", "TestEachPairKeepsThePromisesOrIsReported/unique"},
	{broken.HeldRequestsOvertake, "server/routing", "TestRequestsKeepTheirOrderWhenSlotsMove"},
	{broken.SkipLogSync, "integration/sim", "TestPowerLossLosesNothing"},
	{broken.UnorderedBroadcasts, "integration/sim", "TestBroadcastsRunInTheSameOrderInAllPartitions/cluster"},
	{broken.ForwardedRunsTwice, "integration/sim", "TestForwardedWritesRunOnce"},
	{broken.RunsPastBlocked, "integration/sim", "TestDeepPipelines"},
	{broken.SequenceRunsTwice, "integration/sim", "TestDeepPipelines"},
	{broken.EmptyPlaceGivesLease, "integration/sim", "TestEmptyArchiveLocationGivesNoLease"},
	{broken.TakeoverDoesNotWait, "integration/sim", "TestTakeoverWaitsForTheLease"},
	{broken.NoFloor, "integration/sim", "TestTopicCursorSurvivesClockSkew"},
	{broken.StaleDefinition, "integration/sim", "TestTopicIsRecreatedBehindACache"},
	{broken.ShardMovesEarly, "integration/sim", "TestTopicShardWaitsForItsOwner"},
	{broken.StalledLeaderSends, "integration/sim", "TestQuorumServesBesideAFaultyNode/disk_hangs"},
	{broken.UnfitLeaderStays, "integration/sim", "TestQuorumServesBesideAFaultyNode/one_link"},
	{broken.SnapshotsNotRechecked, "integration/damage", "TestOperatorLosesOnlyTheDamagedEntries/seed=1"},
	{broken.CopiesNotNamed, "integration/damage", "TestOperatorLosesNothingWithAnArchive"},
	{broken.NoProbation, "server/cluster/fitness", "TestFlappingNodeNeverReceivesLeadership"},
	{broken.SkipPackDirectorySync, "storage/packs", "TestCrashLosesNoPack"},
	{broken.SkipDirSync, "storage/log", "TestCrashWhileOpening"},
	{broken.SkipVoteSync, "storage/log", "TestVoteIsSyncedWhateverTheMode"},
}

// failure matches the name of a failed test or subtest. A subtest follows its parent.
var failure = regexp.MustCompile(`(?m)^ *--- FAIL: (\S+)`)

// TestEachBugIsFound runs the test of each bug up to its first failure. The subtest that fails must pass without the bug.
func TestEachBugIsFound(t *testing.T) {
	if !broken.On {
		t.Skip("needs -tags millrace_broken")
	}
	built, to := make(map[string]string), t.TempDir()
	for _, bug := range bugs {
		t.Run(bug.name, func(t *testing.T) {
			if built[bug.dir] == "" {
				built[bug.dir] = build(t, to, bug.dir)
			}
			out, err := run(built[bug.dir], bug.name, bug.dir, bug.test)
			failures := failure.FindAllStringSubmatch(out, -1)
			if err == nil || len(failures) == 0 {
				t.Fatalf("%s of %s does not find the bug: %v\n%s", bug.test, bug.dir, err, out)
			}
			failed := failures[len(failures)-1][1]
			t.Run("without the bug", func(t *testing.T) {
				suite.Heavy(t, suite.Trials, "the gate's test step runs the same test")
				out, err := run(built[bug.dir], "", bug.dir, failed)
				if err != nil || !strings.Contains(out, "--- PASS: "+failed+" ") {
					t.Fatalf("%v\n%s", err, out)
				}
			})
		})
	}
}

// build compiles the tests of a package once for all its bugs. With -race it reuses the packages that this test was built with.
func build(t *testing.T, to, dir string) string {
	file := filepath.Join(to, strings.ReplaceAll(dir, "/", "-")+".test")
	out, err := exec.Command("go", "test", fmt.Sprint("-race=", suite.Race), "-vet", "off", "-tags", "millrace_broken", "-ldflags", "-s -w", "-c", "-o", file, module+dir).CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return file
}

func run(binary, bug, dir, test string) (string, error) {
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(test), "/", "$/^") + "$"
	cmd := exec.Command(binary, "-test.timeout", "5m", "-test.v", "-test.failfast", "-test.parallel", "1", "-test.run", pattern)
	cmd.Dir = filepath.Join("..", "..", filepath.FromSlash(dir))
	cmd.Env = append(os.Environ(), "MILLRACE_BROKEN="+bug, "TEST_SUITE=all")
	out, err := cmd.CombinedOutput()
	return string(out), err
}
