package api

import (
	"bytes"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/tidwall/redcon"

	"github.com/millrace-io/millrace/internal/redisconn"
)

func TestWaitBelowAMillisecondDoesNotBlockForever(t *testing.T) {
	served, client := net.Pipe()
	var reading sync.WaitGroup
	defer reading.Wait()
	defer served.Close()
	reading.Go(func() {
		_, _ = (&groupReader{conn: redisconn.New(client, 0)}).read(t.Context(), 1, time.Microsecond)
	})
	command, err := redcon.NewReader(served).ReadCommand()
	if text := bytes.Join(command.Args, []byte(" ")); !bytes.Contains(text, []byte(" BLOCK 1 ")) {
		t.Errorf("%s, %v", text, err)
	}
}
