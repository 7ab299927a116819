package assembly

import (
	"runtime"
	"testing"

	"github.com/millrace-io/millrace/server/servertest"
)

func TestNodeOnItsOwnLeadsAll(t *testing.T) {
	p := start(t, newDisk(), servertest.InPartitions(2))
	if r := p.collector.Report(); len(r.Leaders) != 2 || r.Leaders[1].Node != r.Nodes[0].ID {
		t.Errorf("leaders %+v of %+v", r.Leaders, r.Nodes)
	}
}

// Clients that ask for what only the state knows wait for a command that runs for long. Other clients of their event
// loops do not.
func TestQuestionsToAHeldUpState(t *testing.T) {
	for _, question := range []string{"INFO", "MEMORY STATS", "MILLRACE COUNT s - +"} {
		t.Run(question, func(t *testing.T) {
			p := start(t, newDisk())
			held, release := make(chan bool), make(chan bool)
			go p.partitions.All()[0].WithWriteLock(func() { held <- true; <-release })
			<-held
			asking := dial(t, p)
			if err := asking.SendLines(question); err != nil {
				t.Fatal(err)
			}
			for range 4 * runtime.GOMAXPROCS(0) {
				other := dial(t, p)
				for range 10 {
					other.Must(t, "PING")
				}
			}
			close(release)
			if _, err := asking.Next(); err != nil {
				t.Error(err)
			}
		})
	}
}
