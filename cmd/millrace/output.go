package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"reflect"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/millrace-io/millrace/internal/jsonbytes"
)

// output is the --output flag of a reporting command, which selects text or JSON.
type output struct {
	json    bool
	result  reflect.Type // the type that is written as JSON; its field names are a compatibility promise
	file    reflect.Type // the result type for a file argument; nil if the command accepts none
	archive reflect.Type // the result type for an archive argument
}

// addOutput adds the flag to cmd, and lists the JSON field names of result in its help text.
func addOutput(cmd *cobra.Command, flags *pflag.FlagSet, result any) *output {
	o := &output{result: reflect.TypeOf(result)}
	flags.Var(o, "output", "output format: text or json")
	if cmd.Long == "" {
		cmd.Long = cmd.Short + "."
	}
	cmd.Long += "\n\nFields of --output json:" + help(o.result)
	return o
}

// withFile documents the JSON field names for a file argument.
func (o *output) withFile(cmd *cobra.Command, result any) {
	o.file = reflect.TypeOf(result)
	cmd.Long += "\n\nFields for a backup file:" + help(o.file)
}

// withArchive documents the JSON field names for an archive argument.
func (o *output) withArchive(cmd *cobra.Command, result any) {
	o.archive = reflect.TypeOf(result)
	cmd.Long += "\n\nFields for an archive:" + help(o.archive)
}

// String implements pflag.Value.
func (o *output) String() string {
	if o.json {
		return "json"
	}
	return "text"
}

// Set implements pflag.Value.
func (o *output) Set(text string) error {
	if text != "text" && text != "json" {
		return errors.New("must be one of text, json")
	}
	o.json = text == "json"
	return nil
}

// Type implements pflag.Value.
func (o *output) Type() string { return "word" }

// write writes the result as text or as JSON.
func (o *output) write(w io.Writer, result any, text string) error {
	if !o.json {
		_, err := io.WriteString(w, text)
		return err
	}
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	if err := encoder.Encode(result); err != nil {
		return err
	}
	_, err := io.WriteString(w, jsonbytes.Printable(b.String()))
	return err
}
