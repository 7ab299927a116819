package main

import (
	"fmt"
	"slices"
	"testing"

	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/resp/wire"
)

// commandNames lists the commands as COMMAND INFO and COMMAND DOCS show them to clients.
func commandNames(t *testing.T) (lines []string) {
	t.Helper()
	for _, info := range runOnCore(t, "COMMAND") {
		lines = append(lines, commandInfo(info.([]any))...)
	}
	for pair := range slices.Chunk(runOnCore(t, "COMMAND", "DOCS"), 2) {
		lines = append(lines, commandArguments(text(pair[0]), redisconn.FieldsOf(pair[1]))...)
	}
	return lines
}

// commandInfo returns the lines for a command and its subcommands.
func commandInfo(info []any) (lines []string) {
	line := fmt.Sprintf("command %s: arity %d", text(info[0]), info[1])
	for _, flag := range info[2].([]any) {
		line += ", " + text(flag)
	}
	lines = append(lines, line)
	for _, sub := range info[9].([]any) {
		lines = append(lines, commandInfo(sub.([]any))...)
	}
	return lines
}

func commandArguments(name string, doc map[string]any) (lines []string) {
	lines = arguments("command "+name+" argument", doc["arguments"])
	subs, _ := doc["subcommands"].([]any)
	for pair := range slices.Chunk(subs, 2) {
		lines = append(lines, commandArguments(text(pair[0]), redisconn.FieldsOf(pair[1]))...)
	}
	return lines
}

// arguments lists the arguments, each prefixed with the names of its parents, so that a new argument only adds a line.
func arguments(under string, list any) (lines []string) {
	all, _ := list.([]any)
	for _, a := range all {
		f := redisconn.FieldsOf(a)
		path := under + " " + text(f["name"])
		line := path + ": " + text(f["type"])
		if token := text(f["token"]); token != "" {
			line += " " + token
		}
		flags, _ := f["flags"].([]any)
		for _, flag := range flags {
			line += ", " + text(flag)
		}
		lines = append(lines, line)
		lines = append(lines, arguments(path, f["arguments"])...)
	}
	return lines
}

func text(v any) string {
	s, _ := v.(string)
	return s
}

// runOnCore runs a command that replies with an array.
func runOnCore(t *testing.T, words ...string) []any {
	t.Helper()
	conn, err := commandstest.NewCore().Reset(wire.RESP2)
	if err != nil {
		t.Fatal(err)
	}
	var args [][]byte
	for _, w := range words {
		args = append(args, []byte(w))
	}
	reply, err := conn.Do(args)
	if err != nil {
		t.Fatal(err)
	}
	value, _ := redisconn.Decode(reply)
	list, err := redisconn.Value(value).Slice()
	if err != nil {
		t.Fatal(err)
	}
	return list
}
