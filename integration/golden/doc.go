// Package golden has data folders that released versions have written, and the test that every later version opens
// them, gives the same answers, and continues with them.
//
// Each version has a folder in testdata:
//
//	commands.txt      what clients sent
//	alone.tar.zst     the folder of a node on its own with three partitions, killed by kill -9
//	cluster.tar.zst   the folders of three nodes of a cluster, all killed
//	cluster.backup    a backup of that cluster
//	split.tar.zst     since 0.3.0: the same for a cluster whose partitions were split and merged
//	split.backup
//	alone.txt         the answers of the nodes before that, as a transcript (commandstest)
//	cluster.txt
//	split.txt
//	next.txt          what clients sent when the nodes were started again, and the answers
//
// They are never written again. A release adds its own folder: a copy of the last version's texts, with the new
// commands in commands.txt and questions about them in the transcripts, and then, with a binary of the release,
//
//	go test ./integration/golden -run TestWrite -args -version 0.4.0 -program PATH
//
// That fails when commands.txt lacks a command that the log can hold, or one of its options. So everything that the log
// of a release can hold is in a log that is kept. In the transcripts, idle times are written as <int>.
//
// The same call writes the archive of a cluster, with its answers, to testdata/archives. Every later version replays it: a restore and a
// standby apply hours of a log that another version has written.
//
// testdata/scripts has a log for each version and level, in which scripts run every command of the transcripts and store the
// replies. With the releases' binaries the same is checked for the current transcripts; -keep-scripts adds missing logs:
//
//	go test ./integration/golden -run TestScriptsReplayAs -args -programs DIRECTORY
//
// Until a folder is upgraded, its release can open it again. The tests use a program that knows no higher level in
// place of the release. With a binary of the release they use that:
//
//	go test ./integration/golden -run TestReleaseTakesItsFoldersBack -args -version 0.3.0 -program PATH
//
// DEBUG DIGEST is a hash over the bytes of a snapshot. A version that computes it differently puts its hashes into the old
// transcripts, once they have passed with the old way of computing; all other replies stay for ever.
//
// The package itself is empty.
package golden
