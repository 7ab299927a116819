package assembly

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/servertest"
)

func TestOnlyNewZeroLimitsAreRejected(t *testing.T) {
	t.Parallel()
	for level, inScript := range map[uint32]string{5: "OK", 6: "MAXAGE 0 needs ACKED"} {
		c := dial(t, run(t, func() (*Node, error) {
			outside := Outside{FS: newDisk(), Table: commandstest.TableAt(level)}
			return openOn(t.Context(), outside, servertest.Config(servertest.InPartitions(2)), slog.New(slog.DiscardHandler))
		}).awaitReady(t))
		c.Must(t, "XQ.TOPIC topic SHARDS 2")
		for _, key := range []string{"jobs", "topic"} {
			c.Expect(t, strings.ReplaceAll(`
				XADD @ * k a
				XQ.SET @ MAXAGE 0 => MAXAGE 0 needs ACKED
				XQ.SET @ MAXBYTES 0 PERSHARD => MAXBYTES 0 needs ACKED
				XQ.ALTER @ MAXAGE 0 => MAXAGE 0 needs ACKED
				XQ.SET @ ACKED
				XQ.ALTER @ MAXAGE 0 => OK
				XQ.ALTER @ UNSET ACKED => MAXAGE 0 needs ACKED
				XQ.ALTER @ UNSET ACKED MAXAGE => OK
				XLEN @ => 1`, "@", key))
		}
		c.Expect(t, `
			MULTI
			XQ.SET jobs ACKED
			XQ.ALTER jobs MAXBYTES 0
			XQ.ALTER jobs UNSET ACKED
			EXEC => OK OK .*MAXBYTES 0 needs ACKED
			MULTI
			XADD s * k a
			XQ.SET s MAXAGE 0
			XQ.ALTER s MAXBYTES 0
			EXEC => MAXAGE 0 needs ACKED.*MAXBYTES 0 needs ACKED
			EVAL return(redis.call(unpack(ARGV))) 1 s XQ.SET s MAXAGE 0 FORCE => syntax error
			EVAL return(redis.call(unpack(ARGV))) 1 s XQ.ALTER s MAXAGE 0 => `+inScript+`
			EVAL return(redis.call(unpack(ARGV))) 1 s XQ.SET s MAXAGE 0 => `+inScript)
		stored := []string{"s"} // by the script
		if level == 6 {
			stored = []string{"jobs", "topic"}
			c.Must(t, "XQ.SET jobs MAXAGE 0 FORCE")
			c.Must(t, "XQ.SET topic MAXAGE 0 FORCE")
		}
		for _, key := range stored {
			c.Expect(t, strings.ReplaceAll(`
				XQ.ALTER @ REFUSE 5 PERSHARD => OK
				XQ.ALTER @ MAXBYTES 0 PERSHARD => MAXBYTES 0 needs ACKED
				XQ.INFO @ => MAXAGE 0 REFUSE 5`, "@", key))
		}
		waittest.Until(t, "the overview names them", func() bool {
			return strings.Count(fmt.Sprint(c.Must(t, "MILLRACE OVERVIEW")), `"retention-zero"`) == len(stored)
		})
	}
}
