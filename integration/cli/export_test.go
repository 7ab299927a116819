package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
)

// The first job of key 0 keeps running, so all other keys finish ahead of its remaining jobs.
func TestImportOfAnExportRunsOnlyUnfinishedJobs(t *testing.T) {
	onEachKind(t, "topic stream", func(sh *node.Shell) {
		sh.Do("XGROUP CREATE s g 0 MKSTREAM")
		sh.Do("XQ.SET s GROUP g ACKWAIT 600000 ORDERBY k")
		running := sh.Do("XADD s * k 0 n first")
		sh.Do("XREADGROUP GROUP g slow STREAMS s >")
		for i := range 30 {
			sh.Do(fmt.Sprint("XADD s * k ", i%10, " n ", i))
		}
		sh.Succeeds("millrace consume s -g g -n 27 && millrace export --to all.jsonl")
		sh.Do("DEL s")
		sh.Succeeds("millrace import --from all.jsonl")
		sh.Do("XACK s g " + running)
		rest := sh.Succeeds("millrace consume s -g g -n 3 | grep -o '\"n\": .*' | tr -dc '0-9\\n'")
		if !strings.HasSuffix(rest, "0\n10\n20\n") || !strings.HasSuffix(sh.Do("XINFO GROUPS s"), "lag 0]]") {
			sh.Errorf("the jobs %q have run, and left %s", rest, sh.Do("XINFO GROUPS s"))
		}
	})
}
