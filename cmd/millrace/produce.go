package main

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/cmd/millrace/produce"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/server/xq/records"
)

func newProduce() *cobra.Command {
	c := newClientCommand("produce stream [field=value ...]", "Add entries from a file, a pipe or the arguments",
		"  millrace produce jobs task=mail to=ann\n  millrace produce orders < orders.jsonl")
	c.Long = "Add one entry with the given fields, or one for each record of the input: JSON\n" +
		"Lines, a JSON array, CSV or TSV with a header, plain lines, or the output of\n" +
		"millrace tail. Records are stored in order, and a failover adds none twice.\n\n" +
		"Input formats:\n" +
		"  - JSON: each member of an object becomes a field. Numbers are stored as\n" +
		"    written, so 19.90 keeps its zero. Nested values and null are stored as JSON\n" +
		"    text.\n" +
		"  - CSV and TSV: each column becomes a field, and an unnamed first column is\n" +
		"    called column1. Line breaks within a cell are stored as LF. In TSV,\n" +
		"    quotation marks count as quoting only if they enclose a whole cell, so the\n" +
		"    cell '\"Hi\" he said' keeps them.\n" +
		"  - Plain lines: each line is stored in the field data, or in the field that\n" +
		"    --field names.\n" +
		"  - The output of tail or consume, or an export from the console: the fields are\n" +
		"    copied byte for byte, and the entries get new IDs.\n\n" +
		"The command detects the format, and for a table the delimiter, the line ends and\n" +
		"a title row above the header. It skips blank lines. If the input is ambiguous,\n" +
		"the error names the flag to use. If the input arrives slowly through a pipe, the\n" +
		"format is detected from the first line alone.\n\n" +
		"A table with one column looks like plain lines. To read it as a table, pass\n" +
		"--format csv, or --from with a file name that ends in .csv or .tsv. If its first\n" +
		"row is an identifier like the others, the command asks for --format lines or\n" +
		"--format csv.\n\n" +
		"The input is UTF-8, unless a byte-order mark declares UTF-16 or UTF-32, or you\n" +
		"pass --encoding. A record with invalid text is an error. Without a mark, so is a\n" +
		"null byte in the first line or directly after it, except with --encoding binary.\n\n" +
		"The command stops at an invalid record, and prints the --skip value with which\n" +
		"you can resume there. If the server rejects a record, no later record is stored.\n" +
		"In a topic, each shard is written separately, so this guarantee and the order\n" +
		"apply only among records with the same key. If the stream is full, the command\n" +
		"waits for space.\n\n" +
		"After a lost reply, the command sends the records again, and the server discards\n" +
		"duplicates. If the server lacks XADD's IDMP option, or the outage outlasts its\n" +
		"deduplication window, the command instead stops, and reports which lines may\n" +
		"have been stored. Without the permission +xinfo, it cannot read the window, and\n" +
		"assumes 100 seconds and 100 IDs."
	var o produce.Options
	flags := c.own.Flags
	from := flags.String("from", "-", "input `file`, or - for standard input")
	flags.Var(choiceFlag(&o.Input.Format, records.Formats), "format", strings.Join(records.Formats, ", ")+" (default: detected)")
	flags.Var(choiceFlag(&o.Input.Encoding, records.Encodings), "encoding", strings.Join(records.Encodings, ", ")+" (default: by byte-order mark, or UTF-8)")
	flags.StringVar(&o.Input.Field, "field", "", "store each line in the field with this `name`")
	flags.Var(delimiterFlag(&o.Input.Delimiter), "delimiter", "delimiter of a table (default: detected)")
	flags.Var(choiceFlag(&o.Input.Quotes, records.Quotes), "quotes", "csv, or keep as text (default for TSV: quote whole cells)")
	flags.Var(numberFlag(&o.Input.HeaderLine, 1, 1000), "header-line", "line of a table's header (default: detected)")
	flags.Var(numberFlag(&o.Input.Skip, 0, math.MaxInt), "skip", "records to skip, to resume after an error")
	flags.StringVar(&o.Producer, "producer", "", "producer `ID` of an interrupted run with the same input")
	output := c.addJSON(produce.Result{})
	return c.runs(func(args []string) error {
		fields, err := splitPairs(args[1:])
		switch {
		case err != nil:
			return fmt.Errorf("%w; to read a file, use --from", err)
		case fields != nil && c.require("from", "format", "encoding", "field", "delimiter", "quotes", "header-line", "skip") == nil:
			return usageError{errors.New("fields in the arguments cannot be combined with the flags for input")}
		case strings.Contains(args[0], "=") && (fields != nil || canAsk(c.Command) && *from == "-"):
			return usageError{fmt.Errorf("%q looks like a field: name the stream first", args[0])}
		case o.Input.Field != "" && cmp.Or(o.Input.Format, "lines") != "lines":
			return c.exclude("field", "format")
		}
		if err := c.exclude("field", "delimiter", "quotes", "header-line"); err != nil {
			return err
		}
		o.Stream, o.Producer, o.Input.Notify = args[0], cmp.Or(o.Producer, rand.Text()[:12]), c.notify
		return c.connected(func(s *client.Session) (err error) {
			defer untilInterrupt(c.Command)()
			var result produce.Result
			var text string
			if fields == nil {
				result, err = c.produceFrom(*from, s, o)
			} else {
				result, err = produce.One(c.Context(), s, o, fields)
				text = result.LastID + "\n"
			}
			if err != nil {
				return err
			}
			return output.write(c.OutOrStdout(), result, text)
		})
	})
}

func (c *clientCommand) produceFrom(path string, s *client.Session, o produce.Options) (produce.Result, error) {
	in := c.InOrStdin()
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return produce.Result{}, err
		}
		defer file.Close()
		in, o.Input.Path = file, path
	}
	p := newProgress(c.ErrOrStderr(), sizeOf(in))
	defer p.end()
	o.Progress = p.add
	if path == "-" && canAsk(c.Command) {
		c.notify("Type one record per line, and Ctrl-D at the end.")
		o.Progress = func(int) {}
	}
	if c.Flags().Changed("producer") {
		c.notify("Record numbers that this producer has already stored are counted, not added.")
	}
	result, err := produce.Run(c.Context(), s, o, in)
	if err != nil {
		return result, err
	}
	c.notify(fmt.Sprintf("Stored %s in %s.", display.Count(result.Stored, "record", "records"), display.Short(time.Since(p.began).Seconds())))
	info, _ := s.XQ(c.Context()).Info(o.Stream) // Redis lacks the command, and a user may lack the permission
	if _, unique := queueopts.Get(info.Settings, "UNIQUEBY"); unique {
		c.notify("The stream has UNIQUEBY, so this count includes the records that an open job has absorbed.")
	}
	return result, nil
}

func delimiterFlag(to *rune) pflag.Value {
	return parsedFlag{kind: "char", set: func(text string) error {
		runes := []rune(strings.ReplaceAll(text, `\t`, "\t"))
		if len(runes) != 1 {
			return errors.New(`must be one character, or \t`)
		}
		*to = runes[0]
		return nil
	}}
}
