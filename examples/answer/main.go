package main

import (
	"cmp"
	"flag"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"time"
)

func main() {
	addr := flag.String("addr", "127.0.0.1:3000", "`address` of the web page")
	api := flag.String("api", "http://127.0.0.1:8379", "`URL` of Millrace's API")
	publicAPI := flag.String("public-api", "", "`URL` at which browsers reach the API (default: that of -api)")
	pace := flag.Duration("pace", 150*time.Millisecond, "time between two words")
	flag.Parse()
	key := os.Getenv("MILLRACE_HTTP_TOKEN_KEY")
	if key == "" {
		log.Fatal("MILLRACE_HTTP_TOKEN_KEY is not set: set it to the server's http-token-key")
	}
	s := site{
		key: []byte(key), publicAPI: cmp.Or(*publicAPI, *api),
		writer: writer{api: *api, password: os.Getenv("MILLRACE_REQUIREPASS"), pace: *pace},
	}
	listener, err := net.Listen("tcp", *addr)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("Open http://%s\n", listener.Addr())
	server := http.Server{Handler: s.handler(), ReadHeaderTimeout: 10 * time.Second}
	log.Fatal(server.Serve(listener))
}
