package commands_test

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"
)

func (m *queueMachine) limitValues(t rapid.TB, n int) {
	m.table = m.table.WithMaxValues(n)
	m.restore(t)
}

func TestOrderedBacklogNeedsBoundedMemory(t *testing.T) {
	for _, row := range []struct {
		level   uint32
		rule    string
		bounded bool
	}{{6, "ORDERBY k", true}, {5, "ORDERBY k", false}, {6, "FAIRBY k", false}} {
		for _, add := range []string{"XADD jobs * k %d", "EVAL return(redis.call('XADD',KEYS[1],'*','k',ARGV[1])) 1 jobs %d"} {
			m := queueWith(t, row.level, row.rule, "")
			m.limitValues(t, 100)
			m.expect(t, "~") // XADD sorts only after the first step
			for i := range 2000 {
				m.expect(t, fmt.Sprintf(add, i))
			}
			m.expect(t, "~\nR c\nXQ.INFO jobs g => \"lag\", 1999,")
			k, _ := m.machine.State().DB(0).Get([]byte("jobs"), m.now)
			s, _ := k.Stream()
			if bytes := s.Group([]byte("g")).Bytes(); bytes < 50_000 != row.bounded {
				t.Errorf("%+v, %s: the group uses %d bytes", row, add, bytes)
			}
		}
	}
}

func TestJobsBeyondTheLookahead(t *testing.T) {
	for _, row := range []struct{ name, settings, values, lines string }{
		{"blocked values hide no job", "", "ababababcdcde", `ALL c => (1-0 2-0 9-0 10-0 13-0)`},
		{"all jobs expire without a reader", "EXPIRE 10 DEADLETTER 3 {jobs}.dead", "abcdefg", `
			~
			XLEN {jobs}.dead => 7`},
		{"a trim passes the lookahead", "", "abcdefg", `
			~
			XTRIM jobs MAXLEN 3
			ALL c => (5-0 6-0 7-0)`},
	} {
		t.Run(row.name, func(t *testing.T) {
			m := queueWith(t, 6, "ORDERBY k "+row.settings, row.values)
			m.limitValues(t, 2)
			m.expect(t, row.lines)
		})
	}
}
