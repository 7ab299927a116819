// Package golden contains data directories written by released versions, and tests that every later version opens them, gives the same
// replies, and can continue to use them.
//
// Each version has a directory in testdata:
//
//	commands.txt      the commands that clients sent
//	alone.tar.zst     the data directory of a standalone node with three partitions, after kill -9
//	cluster.tar.zst   the data directories of a three-node cluster, all killed
//	cluster.backup    a backup of that cluster
//	split.tar.zst     since 0.3.0: the same for a cluster whose partitions were split and merged
//	split.backup
//	alone.txt         the nodes' replies before the kill, as a transcript (commandstest)
//	cluster.txt
//	split.txt
//	next.txt          the commands sent after the nodes were restarted, and the replies
//
// These files are never rewritten. Each release adds its own directory. Copy the previous version's text files, add the new commands
// to commands.txt and queries for them to the transcripts, and then run this with the release's binary:
//
//	go test ./integration/golden -run TestWrite -args -version 0.10.0 -program PATH
//
// This fails if commands.txt lacks a command or option that the log can contain. Everything that a release can log is therefore
// present in a preserved log. The commands must leave no work for maintenance, which would change the digest. In the transcripts,
// idle times and ages are written as <int>. If a reply has changed, the test records their values: replace those afterward.
//
// Since 0.8.0, the partitions' clocks are ahead at first, and each log has the step that corrects them.
//
// The same command writes a cluster's archive, with the expected replies, to testdata/archives. Every later version replays it,
// because a restore or a standby applies hours of log written by another version.
//
// testdata/scripts has a log for each version and level, in which scripts run every command of the transcripts and store the replies.
// Given the releases' binaries, the same check runs with the current transcripts, and -keep-scripts adds missing logs:
//
//	go test ./integration/golden -run TestScriptsReplayAs -args -programs DIRECTORY
//
// Replies and digests are compared at the release's own level, with the current code restricted to that level. The data is checked again
// after a normal start, which raises it to the floor.
//
// Until a data directory is upgraded, the last release can still open it. By default the tests simulate it in the same way. To use its
// real binary:
//
//	go test ./integration/golden -run TestReleaseReopensItsDataDirs -args -version 0.8.0 -program PATH
//
// DEBUG DIGEST is a hash of the snapshot bytes. A version that computes it differently updates the hashes in the old transcripts,
// after they have passed with the old algorithm. All other replies never change.
//
// The package contains only tests.
package golden
