package commands_test

import (
	"bytes"
	"testing"

	"github.com/millrace-io/millrace/commands/commandstest"
)

func TestXAddPrefetchesOnlyIfItMayTrim(t *testing.T) {
	for line, want := range map[string]bool{
		"XADD s * maxlen 1":                 false,
		"XADD s 1700000000000-0 f v":        false,
		"XADD s IDMP p maxlen * f v":        false,
		"XADD s idmpauto maxlen * f v":      false,
		"XADD s IDMP p i":                   false,
		"XADD s MAXLEN 1 * f v":             true,
		"XADD s IDMP p 1 MAXLEN 1 * f v":    true,
		"XADD s IDMPAUTO 1 minid ~ 1 * f v": true,
	} {
		args := bytes.Fields([]byte(line))
		if got := commandstest.Table().Lookup(args[0]).Prefetches(args); got != want {
			t.Errorf("%s: got %t, want %t", line, got, want)
		}
	}
}
