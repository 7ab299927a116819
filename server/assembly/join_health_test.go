package assembly

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
)

func TestNodeThatWaitsForItsClusterIsAliveButNotReady(t *testing.T) {
	addr := ports.Reserve(t)
	c := servertest.Config(clustered(nil), waiting(ports.Reserve(t)), func(c *config.Config) { c.HTTPAddr = addr })
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() {
		_, err := openOn(ctx, Outside{FS: newDisk()}, c, discard)
		ended <- err
	}()
	for page, want := range map[string]string{"/healthz": "200 ok", "/readyz": "503 Clients cannot write here: the node is waiting"} {
		var got string
		waittest.NoError(t, func() error {
			r, err := http.Get("http://" + addr + page)
			if err != nil {
				return err
			}
			defer r.Body.Close()
			body, err := io.ReadAll(r.Body)
			got = fmt.Sprint(r.StatusCode, " ", string(body))
			return err
		})
		if !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %q, want %q", page, got, want)
		}
	}
	cancel()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("ended with %v", err)
	}
}
