package resptest

import (
	"bytes"
	"io"
	"net"
	"testing"
)

// Hide returns the address of a proxy behind which the server at addr lacks a command or option, as an older version
// would. The client must spell the word as given, and send it in one small write.
func Hide(t testing.TB, addr, word string) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go relay(client, addr, []byte(word))
		}
	}()
	return listener.Addr().String()
}

func relay(client net.Conn, addr string, hidden []byte) {
	defer client.Close()
	server, err := net.Dial("tcp", addr)
	if err != nil {
		return
	}
	go func() {
		defer server.Close()
		io.Copy(hidingWriter{server, hidden}, client)
	}()
	io.Copy(client, server)
}

type hidingWriter struct {
	to     io.Writer
	hidden []byte
}

func (w hidingWriter) Write(p []byte) (int, error) {
	return w.to.Write(bytes.ReplaceAll(p, w.hidden, bytes.Repeat([]byte("?"), len(w.hidden))))
}
