package main

import (
	"os"

	"github.com/millrace-io/millrace/server"
)

func main() {
	set := commandSet{Serve: server.Run, Check: server.Examine, DumpLog: server.DumpLog}
	os.Exit(run(argumentsOf(os.Args), set, os.Stdout, os.Stderr))
}
