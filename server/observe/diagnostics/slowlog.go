package diagnostics

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/resp"
	"github.com/millrace-io/millrace/server/config"
)

// SlowLog records slow commands, whether they ran on a partition's state or in a session. Its methods may be called from any
// goroutine.
type SlowLog struct {
	node commands.Node // determines which arguments may be secret

	// threshold is the minimum duration of a logged command. A negative value disables the log.
	threshold atomic.Int64

	// mu guards the fields below.
	mu     sync.Mutex
	maxLen int
	nextID uint64
	list   []commands.SlowCommand // oldest first, at most maxLen
}

var _ commands.SlowLog = (*SlowLog)(nil)

// configure applies the settings.
func (l *SlowLog) configure(c *config.Config) {
	l.threshold.Store(c.SlowlogLogSlowerThan * int64(time.Microsecond))
	l.mu.Lock()
	defer l.mu.Unlock()
	l.maxLen = int(c.SlowlogMaxLen)
	l.trimLocked()
}

// record logs a command if it was slow.
func (l *SlowLog) record(c *commands.Command, args [][]byte, by any, took time.Duration) {
	if !l.isSlow(c, took) {
		return
	}
	s := commands.SlowCommand{At: time.Now().Add(-took), Took: took, Args: commands.SlowArguments(c, withTopicNames(args), l.node)}
	if r, ok := by.(resp.Requester); ok {
		s.Client, s.Name = r.Client()
	}
	l.add(s)
}

// withTopicNames returns a copy of args in which the name of its topic replaces the key of each shard.
func withTopicNames(args [][]byte) [][]byte {
	named := make([][]byte, len(args))
	for i, a := range args {
		named[i] = topic.NameOf(a)
	}
	return named
}

func (l *SlowLog) isSlow(c *commands.Command, took time.Duration) bool {
	threshold := l.threshold.Load()
	return threshold >= 0 && int64(took) >= threshold && c.Flags&commands.SkipSlowlog == 0
}

func (l *SlowLog) add(s commands.SlowCommand) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s.ID = l.nextID
	l.nextID++
	l.list = append(l.list, s)
	l.trimLocked()
}

func (l *SlowLog) trimLocked() {
	if n := len(l.list) - l.maxLen; n > 0 {
		l.list = slices.Delete(l.list, 0, n)
	}
}

// Newest implements commands.SlowLog.
func (l *SlowLog) Newest(n int) []commands.SlowCommand {
	l.mu.Lock()
	defer l.mu.Unlock()
	newest := slices.Clone(l.list[max(len(l.list)-n, 0):])
	slices.Reverse(newest)
	return newest
}

// Len implements commands.SlowLog.
func (l *SlowLog) Len() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.list)
}

// Reset implements commands.SlowLog.
func (l *SlowLog) Reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.list = nil
}
