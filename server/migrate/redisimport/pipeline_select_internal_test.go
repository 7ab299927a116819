package redisimport

import (
	"io"
	"net"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/redisconn"
)

func TestOnlyAMissingDatabaseIsBlamedOnTheSetting(t *testing.T) {
	for reply, blamed := range map[string]bool{"ERR DB index is out of range": true, "NOPERM no select": false} {
		served, client := net.Pipe()
		go func() {
			defer served.Close()
			_, _ = served.Read(make([]byte, 100))
			_, _ = io.WriteString(served, "-"+reply+"\r\n")
		}()
		p := newPipeline(redisconn.New(client, 0))
		_, err := p.batch(3, []call{{"DBSIZE"}})
		p.close()
		if redisconn.ReplyOf(err) != reply || strings.Contains(err.Error(), "databases setting") != blamed {
			t.Errorf("%s: %v", reply, err)
		}
	}
}
