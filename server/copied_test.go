package server

import (
	"errors"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/storage"
)

// The copy of a member's directory is refused for good. A supervisor that starts it again and again
// does not get it in when the original is down.
func TestCopiedDirectoryStaysRejected(t *testing.T) {
	t.Parallel()
	nodes, disks := threeNodes(t)
	copied := disks[2].KillProcess()
	again := clustered(nodes[0])
	if err := launch(t, copied, testConfig(again)).wait(t); !errors.Is(err, cluster.ErrCopied) || EndingOf(err) != Refused {
		t.Fatalf("ended with %v", err)
	}
	nodes[2].stop(t)
	copied = copied.CrashKeepNothing()
	err := launch(t, copied, testConfig(again)).wait(t)
	if !errors.Is(err, storage.ErrRejected) || EndingOf(err) != Refused || !strings.Contains(err.Error(), "is a copy; never start a node from this data directory again") {
		t.Errorf("ended with %v", err)
	}
	p := start(t, disks[2], again) // the original
	waittest.Until(t, "it is a voter again", func() bool { return p.votersEverywhere(3) })
}
