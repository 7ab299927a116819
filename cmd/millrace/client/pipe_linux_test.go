package client_test

import (
	"context"
	"errors"
	"io"
	"os"
	"syscall"
	"testing"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/testing/must"
)

func socketPair() (r, w *os.File, _ error) {
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	return os.NewFile(uintptr(fds[0]), "reader"), os.NewFile(uintptr(fds[1]), "writer"), err
}

func TestAwaitReaderSucceedsOnlyIfAllWasRead(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for kind, open := range map[string]func() (r, w *os.File, _ error){"pipe": os.Pipe, "socket": socketPair} {
		for name, row := range map[string]struct {
			reads  int
			closes bool
			want   error
		}{
			"reads all":             {4, false, nil},
			"reads all and ends":    {4, true, nil},
			"reads a part":          {3, false, context.Canceled},
			"reads a part and ends": {3, true, syscall.EPIPE},
			"ends":                  {0, true, syscall.EPIPE},
		} {
			t.Run(kind+"/"+name, func(t *testing.T) {
				r, w, err := open()
				must.OK(t, err)
				defer r.Close()
				defer w.Close()
				must.Get(w.WriteString("job\n"))(t)
				must.Get(io.ReadFull(r, make([]byte, row.reads)))(t)
				if row.closes {
					must.OK(t, r.Close())
				}
				if err := client.AwaitReader(ended, w); !errors.Is(err, row.want) || !client.IsPipe(w) {
					t.Errorf("got %v, want %v", err, row.want)
				}
			})
		}
	}
}
