//go:build gate

package differential

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// After random commands, collections match those in Redis, even after Millrace is killed and restarted.
func TestCollectionsAfterRestart(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further comparison with Redis; see TestDifferential")
	t.Parallel()
	dir := t.TempDir()
	p := node.NewServer(t, dir, "--redis-version", "7.4.0")
	d := newServerPair(t, redistest.Start(t), p.Addr)
	d.diverged = true
	for s := node.StartSeed(t); d.diverged; s++ {
		if diff, err := d.play(drawScenario(rand.New(rand.NewPCG(s, 8)), collectionFamilies, 400)); diff != "" || err != nil {
			t.Fatalf("before the restart: %s%v", diff, err)
		}
	}
	p.Kill()
	d.ours.close()
	var err error
	if d.ours, err = newDiffServer(node.NewServer(t, dir, "--redis-version", "7.4.0").Addr); err != nil {
		t.Fatal(err)
	}
	d.compareKeys()
	d.close()
}

// compareKeys checks that the keys on both servers have the same values.
func (p *serverPair) compareKeys() {
	p.t.Helper()
	names, err := p.theirs.control.Ask("KEYS", "*")
	if err != nil || len(names.List) < 5 {
		p.t.Fatalf("Redis has the keys %v, %v", names, err)
	}
	reads := [][]string{{"DBSIZE"}}
	for _, name := range names.List {
		for _, read := range []string{"TYPE %", "EXPIRETIME %", "GET %", "LRANGE % 0 -1", "HGETALL %", "SMEMBERS %", "ZRANGE % 0 -1 WITHSCORES"} {
			reads = append(reads, strings.Fields(strings.ReplaceAll(read, "%", name.Text)))
		}
	}
	for _, read := range reads {
		var replies [2]string
		for i, s := range []*diffServer{p.ours, p.theirs} {
			f, err := s.control.Ask(read...)
			if err != nil {
				p.t.Fatal(err)
			}
			replies[i] = fmt.Sprint(normalised([][]byte{[]byte(read[0])}, f))
		}
		if replies[0] != replies[1] {
			p.t.Errorf("after a restart, %q\nMillrace: %.1000s\nRedis:    %.1000s", read, replies[0], replies[1])
		}
	}
}
