package commands_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// queueShapes are command templates for work queues. They use the same placeholders as shapes, and %v is a field value.
var queueShapes = []string{
	"XADD %k * k %v", "XADD %k * k %v", "XADD %k * k %v", "XADD %k * f v", "XADD %k MAXLEN 5 * k %v", "XGROUP CREATE %k %g 0 MKSTREAM", "XGROUP CREATE %k %g $",
	"XREADGROUP GROUP %g %c COUNT 2 STREAMS %k >", "XREADGROUP GROUP %g %c COUNT 1 STREAMS %k >", "XREADGROUP GROUP %g %c STREAMS %k 0",
	"XREADGROUP GROUP %g %c NOACK COUNT 1 STREAMS %k >", "XREADGROUP GROUP %g %c CLAIM 0 MAXCOUNT 3 STREAMS a {a}dead > >",
	"XACK %k %g %i", "XACK %k %g %i %i %i", "XACKDEL %k %g ACKED IDS 2 %i %i", "XDEL %k %i", "XDELEX %k DELREF IDS 1 %i", "XTRIM %k DELREF MINID %i",
	"XNACK %k %g SILENT IDS 2 %i %i", "XNACK %k %g FAIL IDS 1 %i", "XNACK %k %g FATAL IDS 1 %i FORCE", "XNACK %k %g FAIL IDS 1 %i RETRYCOUNT %n",
	"XCLAIM %k %g %c 0 %i FORCE", "XCLAIM %k %g %c 0 %i IDLE 500 JUSTID", "XAUTOCLAIM %k %g %c 0 - COUNT 2", "XGROUP DELCONSUMER %k %g %c", "XGROUP SETID %k %g %i",
	"XQ.SET a GROUP %g ACKWAIT 100 BACKOFF 10 100 DEADLETTER 2 {a}dead", "XQ.SET a GROUP %g ACKWAIT 200 DEADLETTER 2 {a}dead ORDERBY k",
	"XQ.SET a GROUP %g ACKWAIT 300 MAXINFLIGHT 2 ORDERBY k", "XQ.SET a GROUP %g ACKWAIT 100 CONSUMERIDLE 60000 GROUPIDLE 90000 DEADLETTER 1 {a}dead",
	"XQ.SET {a}dead GROUP %g ACKWAIT 100 BACKOFF 0 0 DEADLETTER 1 a", "XQ.SET %k GROUP %g CONSUMERIDLE 60000", "XQ.SET %k GROUP %g GROUPIDLE 60000", "XQ.SET %k GROUP %g",
	"XQ.SET %k", "XQ.SET %k MAXLEN 0 ACKED", "XQ.SET %k MAXLEN 5 REFUSE 8", "XQ.SET %k MAXBYTES 200", "XQ.SET %k MAXBYTES 60 ACKED", "XQ.SET %k MAXAGE 1000 ACKED REFUSEBYTES 100",
	"XQ.TOUCH %k %g %c IDS 2 %i %i", "XQ.NACK %k %g %c FAIL IDS 2 %i %i ERROR text", "XQ.NACK %k %g %c SILENT IDS 1 %i DELAY 50", "XQ.NACK %k %g %c FATAL IDS 1 %i",
	"XQ.ALTER %k GROUP %g HISTORY 2000", "XQ.ALTER %k GROUP %g HISTORY 90000 HISTORYBYTES 1024", "XQ.TOUCH %k %g %c IDS 1 %i PROGRESS %v",
	"XQ.TOUCH %k %g %c IDS 1 %i ERROR %v", "XQ.NACK %k %g %c FATAL IDS 1 %i DEADID 7-7",
	"XQ.ACK %k %g %i %v %i %v", "XQ.ABORT %k %i %i", "XQ.JOB %k %g %i", "XQ.JOB %k %g NAME %v",
	"XQ.REDRIVE {a}dead a %g - + COUNT 2", "XQ.SCHEDULE %k %v IN 100 * k %v", "XQ.SCHEDULE %k %v NX IN 1000 EVERY 1000 * k %v", "XQ.SCHEDULE %k %v CRON @hourly * k %v", "XQ.SCHEDULE %k %v IN 50 EVERY 1000 KEEPDUE * k %v", "XQ.SCHEDULED %k - + WITHCRON", "XQ.CANCEL %k %v", "XQ.INFO %k",
}

// keyShapes move or delete streams together with all of their metadata.
var keyShapes = []string{"RENAME %k b", "COPY %k b REPLACE", "COPY a b DB 1", "MOVE b 1", "SWAPDB 0 1", "DEL %k", "PEXPIRE %k 500", "FLUSHALL", "SET {a}dead x"}

// Two machines have the same replies and the same state after each command, although one is repeatedly restarted from snapshots, and
// either may propose the maintenance commands.
func TestQueuesAreDeterministicOverRestarts(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	seed := newSeed(t)
	rng := rand.New(rand.NewPCG(seed, 11))
	grammar := &commandstest.Grammar{Shapes: slices.Concat(slices.Repeat(queueShapes, 30), slices.Repeat(queueShapes[:12], 90), keyShapes), Holes: map[byte][]string{
		'k': {"a", "a", "a", "{a}dead", "b"}, 'g': {"g", "g", "h"}, 'c': {"c", "d", "e"}, 'v': {"x", "y", "z"}, 'n': {"0", "1", "5"}, 'i': {"1-0"},
	}}
	r, s := newApplier(), newApplier()
	for i := range *randomCommands {
		r.now += int64(rng.IntN(40))
		switch rng.IntN(100) {
		case 0:
			r.now += int64(rng.IntN(100_000))
		case 1:
			r.machine.SetTenure(r.now, false)
			s.machine.SetTenure(r.now, false)
		case 2:
			s.restart(t)
		case 3: // make even short streams span several nodes
			line := fmt.Sprintf("setting stream-node-max-entries %d", 1+rng.IntN(6))
			r.internal(line)
			s.internal(line)
		}
		s.now = r.now
		line := "upkeep"
		switch rng.IntN(20) {
		case 0:
			runMaintenance(r, s)
		case 1:
			runMaintenance(s, r)
		case 2:
			// The clock of another node may be ahead.
			line = fmt.Sprintf("seen 0 a g c %d", r.now+int64(rng.IntN(5000)))
			r.internal(line)
			s.internal(line)
		default:
			args := grammar.Draw(rng)
			command := make([]string, len(args))
			for j, a := range args {
				command[j] = string(a)
			}
			line = strings.Join(command, " ")
			got, other := r.do(command...), s.do(command...)
			if got != other {
				t.Fatalf("%d: %s: %q and %q", i, line, got, other)
			}
			if _, id, ok := strings.Cut(strings.TrimSuffix(got, "\r\n"), "\r\n"); ok && command[0] == "XADD" {
				known := append(grammar.Holes['i'], id)
				grammar.Holes['i'] = known[max(0, len(known)-8):]
			}
		}
		if r.machine.State().Hash() != s.machine.State().Hash() {
			t.Fatalf("%d: the states differ after %s", i, line)
		}
		if got, want := r.machine.State().Memory(), memoryOfKeys(r); got != want {
			t.Fatalf("%d: %d bytes are counted after %s, the keys take %d", i, got, line, want)
		}
	}
}

func memoryOfKeys(a *applier) (sum int64) {
	for i := range a.machine.State().Databases() {
		a.machine.State().DB(i).Each(func(k *keyspace.Key) bool {
			sum += k.Memory()
			return true
		})
	}
	return sum
}

// internal runs an internal command.
func (a *applier) internal(line string) {
	a.index++
	a.machine.Begin(a.index, a.now)
	a.machine.ApplyInternal(commands.Request{Args: bytes.Fields([]byte(line))}, 0)
}
