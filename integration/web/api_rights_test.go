package web

import (
	"testing"

	"github.com/millrace-io/millrace/integration/node"
)

func TestAPIBatchWithoutEXECIsForbidden(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	node.MustDo(t, p.Client(), "ACL", "SETUSER", "shop", "on", ">sesame", "~*", "+xadd", "+multi")
	playAPI(t, p, "s", []apiStep{
		{"POST batches", `{"entries": [{"fields": {"k": 1}}, {"fields": {"k": 2}}]}`, 403, "'exec'"},
	}, "Authorization: Basic c2hvcDpzZXNhbWU=")
}
