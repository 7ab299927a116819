package records_test

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/millrace-io/millrace/glob"
	"github.com/millrace-io/millrace/server/xq/records"
)

// read returns the records as line:name|value, followed by the error.
func read(in io.Reader, o records.Options) string {
	var got []string
	o.Notify = func(string) {}
	err := records.Read(in, o, func(r records.Record) { got = append(got, fmt.Sprint(r.Line, ":", strings.Join(r.Fields, "|"))) })
	if err != nil {
		got = append(got, err.Error())
	}
	return strings.Join(got, " ")
}

func TestInputIsReadOrRejectedWithItsCause(t *testing.T) {
	csvFile := records.Options{Path: "x.CSV"}
	for _, row := range []struct {
		o           records.Options
		input, want string // * in want matches any text
	}{
		{input: "", want: ""},
		{csvFile, "ch_3Nq1\nch_3Nq2\nch_3Nq3", "line 1 resembles*--format lines*"},
		{csvFile, "\"A-17\"\r\n\"A-170\"\r\n", "line 1 resembles*"},
		{csvFile, "ch_3NqAx7\nch_9ZZ\nch_bQ2c\n", "line 1 resembles*"},
		{csvFile, "e8400-e29b\n6ba7b-9dad\n", "line 1 resembles*"},
		{csvFile, "order_id\norder_1\n", "2:order_id|order_1"},
		{csvFile, "sha256\nab12cd\n", "2:sha256|ab12cd"},
		{records.Options{Format: "csv"}, "ch_3Nq1\nch_3Nq2", "2:ch_3Nq1|ch_3Nq2"},
		{input: `{"a": 1.50, "b": {"c": [1, null]}, "a": "null", "s": "\u00e9\ud83d\ude00\ufffd"}`, want: "1:a|1.50|b|{\"c\":[1,null]}|a|null|s|é😀\ufffd"},
		{input: "\ufeff{\"a\":1}\r\n\r\n\ufeff{\"a\":2}", want: "1:a|1 3:a|2"},
		{input: "[\n{\"a\":\n1},\n{\"a\":2}]\n[]", want: "2:a|1 4:a|2"},
		{input: "{\n \"a\": 1\n}\n{\n \"a\": 2\n}\n", want: "1:a|1 4:a|2"},
		{input: `[{"a":1}`, want: "1:a|1 *truncated*"},
		{input: `[{"a":1}] {"a":2}`, want: "1:a|1 *more data*"},
		{input: `{"a":1} {"a":2}`, want: "line 1: invalid JSON*"},
		{input: "{\"a\":1}\n{\"a\":\n{\"a\":3}", want: "1:a|1 line 2: invalid JSON*"},
		{records.Options{Skip: 2}, "{\"a\":1}\n{\"a\":\n{\"a\":3}", "3:a|3"},
		{input: "{\"a\":1}\n{\"a\":1,\"b\":null}", want: "1:a|1 2:a|1|b|null"},
		{input: `{"id":"1-0","fields":{"a":null}}`, want: "1:a|null"},
		{input: "{}", want: "*at least one field"},
		{input: `{"a":"\ud800"}`, want: "*half of a character*"},
		{input: "[INFO] started", want: "*--format lines*"},
		{input: `{"id":"1-0","fields":[["a",{"base64":"/w=="}],["a","2"]]}`, want: "1:a|\xff|a|2"},
		{records.Options{Format: "json"}, `{"id":"1-0","fields":{"a":1}}`, `1:id|1-0|fields|{"a":1}`},
		{input: `{"id":"7","fields":{"a":1}}`, want: `1:id|7|fields|{"a":1}`},

		{input: "a,b\r\n1,\"x\r\ny\"\r\n,\r\n007,4", want: "2:a|1|b|x\ny 5:a|007|b|4"},
		{input: "\ufeffOrders;;\n\na;b;\n1,5;2;\n", want: "4:a|1,5|b|2"},
		{input: "sep=|\na|b\n1|2\n", want: "3:a|1|b|2"},
		{input: "\xff\xfea\x00\t\x00b\x00\n\x001\x00\t\x00\xe9\x00", want: "2:a|1|b|é"},
		{input: "a,b\r1,2\r", want: "2:a|1|b|2"},
		{input: "a,b\r1,2\r3,4\n", want: "2:a|1|b|2 3:a|3|b|4"},
		{input: "a,b\r1,2\r3,4\r\n", want: "2:a|1|b|2 3:a|3|b|4"},
		{input: "a,b\r1,2\n", want: "2:a|1|b|2"},
		{input: "a,b\r1,2", want: "2:a|1|b|2"},
		{input: "a\tb\r1\t2\r3\t4\n", want: "2:a|1|b|2 3:a|3|b|4"},
		{input: "a,b\r1,\"x\ny\nz\"\r3,4\n", want: "2:a|1|b|x\ny\nz 5:a|3|b|4"},
		{input: "a,b\r\r\n1,2\r\r\n", want: "3:a|1|b|2"},
		{input: "\xff\xfea\x00,\x00b\x00\r\x001\x00,\x002\x00\n\x00", want: "2:a|1|b|2"},
		{records.Options{Encoding: "binary"}, "a,b\r1,2\n", "2:a|1|b|2"},
		{records.Options{Format: "csv"}, "a\r1\n", "2:a|1"},
		{input: "a,b\n1,\"x\ry\"\n", want: "2:a|1|b|x\ry"},
		{input: "{\"a\":1}\r{\"a\":2}\r{\"a\":3}\n", want: "1:a|1 2:a|2 3:a|3"},
		{input: "one\rtwo\rthree\n", want: "1:data|one 2:data|two 3:data|three"},
		{input: "10%\r99%\rdone\nnext\n", want: "1:data|10%\r99%\rdone 2:data|next"},
		{input: ",a,b\n0,1,2\n", want: "2:column1|0|a|1|b|2"},
		{input: "a,b\n\xe9,2\n", want: "line 2: *--encoding*"},
		{records.Options{Encoding: "windows-1252"}, "a,b\n\xe9,2\n", "2:a|é|b|2"},
		{input: "a,b;c\n1,2;3\n", want: "*--delimiter"},
		{input: "ann,1\nbob,2\n", want: "line 1 *--header-line*"},
		{records.Options{HeaderLine: 2}, "Orders, March\nname,2026,2027\nann,1,2\n", "3:name|ann|2026|1|2027|2"},
		{input: "a,b\n1,2\n3\n", want: "2:a|1|b|2 line 3: the header has 2 columns*"},
		{input: "a,b\n1,2\na,b\n", want: "2:a|1|b|2 line 3: the row repeats the header"},
		{input: "a,b\n1,2\n\"3,4\n5,6\n", want: "2:a|1|b|2 lines 3 to 4: *quote*"},
		{input: "a,b\n1,2\n3,\"x\n4,y\n5,\"z\"\n6,v", want: "2:a|1|b|2 lines 3 to 5: *quote*"},
		{input: "a,b\n1,2\n3,\"x\n4,y\n5\",\"z\n\"\n", want: "2:a|1|b|2 lines 3 to 6: the header has 2 columns*"},
		{input: "[[\n{\"a\":1},\n{\"a\":2}]]", want: "lines 1 to 3: *not a JSON object*"},
		{records.Options{Encoding: "windows-1252"}, "a,b\n\x80,2\n\x81,3\n", "2:a|€|b|2 line 3: *does not define*"},
		{input: "\xfe\xff\x00a\xd8\x3c\xdf\x89\xff\xfd\x00\n\xd8\x3c\x00\n", want: "1:data|a🎉\ufffd line 2: *UTF-16*"},
		{input: "\xff\xfe{\x00\"\x00a\x00\"\x00:\x001\x00}\x00\n\x00{\x00}\x00\n", want: "1:a|1 line 2: *UTF-16*"},
		{input: "\xff\xfea\x00\n\x00b", want: "1:data|a line 2: *UTF-16*"},
		{records.Options{Skip: 1}, "\xfe\xff\xd8\x3c\x00\n\x00a\x00\n", "2:data|a"},
		{input: "\xff\xfe\x00\x00a\x00\x00\x00\n\x00\x00\x00\x00\x00\x11\x00", want: "1:data|a line 2: *UTF-32*"},
		{input: "a\x00\n\x00b\x00", want: "*without a byte-order mark*"},
		{input: "\x14\x04\x30\x04\n\x00\x2f\x04\n\x00", want: "the input *without a byte-order mark*"},
		{input: "\x04\x14\x04\x30\x00\n\x04\x2f\x00\n", want: "the input *without a byte-order mark*"},
		{input: "one\nt\x00o\n", want: "1:data|one 2:data|t\x00o"},
		{records.Options{Encoding: "binary"}, "a\x00b\n", "1:data|a\x00b"},
		{records.Options{Format: "csv"}, "a\n1\n", "2:a|1"},
		{input: "PK\x03\x04", want: "*save it as CSV"},

		{input: "a\tb\n5\" disk\t\"Hi\" he said\n\"\t\"\"x\n", want: `2:a|5" disk|b|"Hi" he said 3:a|"|b|""x`},
		{input: "5\" bays\tb\n\"open\t1\r\nx\t2\r\n\"y\"\t3", want: `2:5" bays|"open|b|1 3:5" bays|x|b|2 4:5" bays|y|b|3`},
		{input: "a\tb\n\"x\t1\n5\t2\"\n\"big\t5\"\n", want: `2:a|"x|b|1 3:a|5|b|2" 4:a|"big|b|5"`},
		{input: "a\tb\n\"x\ty\"\t\"5\"\" disk\"\n1\t\"x\r\n\r\ny\"\r\n\"\"\t3\"", want: "2:a|x\ty|b|5\" disk 3:a|1|b|x\n\ny 6:a||b|3\""},
		{input: "a\tb\n1\t\"x\n2\t5\"\n", want: "lines 2 to 3: *--quotes*"},
		{records.Options{Quotes: "csv"}, "a\tb\n1\t\"x\n2\t5\"\n", "2:a|1|b|x\n2\t5"},
		{records.Options{Quotes: "keep"}, "a\tb\n\"1\"\t\"x\n2\t5\"\n", `2:a|"1"|b|"x 3:a|2|b|5"`},
		{records.Options{Quotes: "keep"}, "a,b\n1,5\"\n", `2:a|1|b|5"`},
		{records.Options{Format: "tsv"}, "\na\n5\"\n", `3:a|5"`},
		{input: "a\tb\n0\t0\n1\t\"x\n2\t5\"\n", want: "2:a|0|b|0 lines 3 to 4: *--quotes*"},
		{input: "a\tb\n1\t\"x\n" + strings.Repeat("2\t"+strings.Repeat("y", 1<<19)+"\n", 3) + "3\t5\"", want: `2:a|1|b|"x 3:* 6:a|3|b|5"`},

		{records.Options{Quotes: "keep"}, "{\"a\":1}\n{\"a\":2}\n", "1:a|1 2:a|2"},
		{records.Options{Quotes: "csv"}, "one\ntwo\n", "1:data|one 2:data|two"},
		{records.Options{Delimiter: '\t'}, "{\"a\":1}\n{\"a\":2}\n", "line 1 *--format csv*"},
		{records.Options{HeaderLine: 1}, "one\ntwo\n", "line 1 *--format csv*"},
		{records.Options{Format: "csv", HeaderLine: 2}, "title\na\n1\n", "3:a|1"},
		{records.Options{Delimiter: ';'}, "", "*EOF"},

		{csvFile, "email\nann@example.com", "2:email|ann@example.com"},
		{csvFile, "sep=;\r\n\r\nsum\r\n1,5\r\n", "4:sum|1,5"},
		{csvFile, "name;;\nann;;\n", "2:name|ann"},
		{csvFile, "note\none\ntwo;three\n", "2:note|one 3:note|two;three"},
		{csvFile, "ann@example.com\nbob@example.com", "1:data|ann@example.com 2:data|bob@example.com"},
		{csvFile, "Sales report\n\nemail\nann@example.com", "*--header-line*"},
		{csvFile, "Who,Sales,\nname,2024,2025\nx,1,2", "*--header-line*"},
		{csvFile, "email\n", ""},
		{csvFile, `{"a":1}`, "1:a|1"},
		{csvFile, "tags\na;b\nc;d\n", "*--header-line*"},
		{csvFile, "Name, City\nAnn, Rome\n", "2:Name|Ann|City|Rome"},
		{records.Options{Path: "x.tsv"}, "size\n5\"\n", `2:size|5"`},
		{input: ",name\na,ann\nb,bob", want: "2:column1|a|name|ann 3:column1|b|name|bob"},
		{input: "\t\tname\na\tx\tann", want: "2:column1|a|column2|x|name|ann"},
		{input: ",name\n0,ann", want: "2:column1|0|name|ann"},
		{input: ",name\na,\nb,bob\nc,cy", want: "2:column1|a|name| 3:column1|b|name|bob 4:*"},
		{input: ",name\n\na,ann\n\nb,bob", want: "3:column1|a|name|ann 5:column1|b|name|bob"},
		{input: ",Orders,\na,b,c\n1,2,3", want: "3:a|1|b|2|c|3"},
		{input: "name,\nann,x\nbob,y", want: "*--header-line*"},
		{csvFile, "name,\nann,admin\nbob@example.com,user", "*--header-line*"},
		{records.Options{HeaderLine: 1}, "name,\nann,x", "2:name|ann|column2|x"},
		{input: "a,,c\n1,2,3", want: "2:a|1|column2|2|c|3"},
		{input: "a, b\n1, \"2, 3\"\n4, 5", want: "2:a|1|b|2, 3 3:a|4|b|5"},
		{input: "a,b\n1, 2", want: "2:a|1|b| 2"},
		{input: "Doe, John\nRoe, Jane", want: "*--format lines"},
		{input: "name,2024,2025\nx,1,2", want: "2:name|x|2024|1|2025|2"},
		{input: "ann,2024,2025\nbob,2021,2022", want: "*--header-line*"},
		{input: "a,b\n", want: ""},

		{input: "one\r\n\n two", want: "1:data|one 3:data| two"},
		{input: "alpha\nbeta\nx,ann\ny,bob\n", want: "*--format lines"},
		{input: "user,ann\nuser,bob\n", want: "*--format lines"},
		{input: "who,,what\nname,city,item\n", want: "*--header-line*"},
		{records.Options{Skip: 2}, "one", "--skip 2 exceeds*"},
		{input: "hello, world\nbye, world\n", want: "*--format lines"},
		{records.Options{Field: "line"}, "a,b\n{}", "1:line|a,b 2:line|{}"},
	} {
		if got := read(strings.NewReader(row.input), row.o); got != row.want && !glob.Match(row.want, []byte(got)) {
			t.Errorf("%q: got %q, want %q", row.input, got, row.want)
		}
	}
}

func TestFieldsOfARecordAreLimited(t *testing.T) {
	many := func(text string) string { return strings.Repeat(text, 1_000_000) }
	for input, want := range map[string]string{
		"a,b\n1,2\n" + many(","):      "2:a|1|b|2 line 3: the record exceeds the limit",
		"a\tb\n1\t2\n" + many("\t"):   "2:a|1|b|2 line 3: the record exceeds the limit",
		"a,b\n1,\"" + many(",") + `"`: "2:a|1|b|,,,",
		"{" + many(`"":0,`) + `"":0}`: "line 1: the record exceeds the limit",
	} {
		if got := read(strings.NewReader(input), records.Options{}); !strings.HasPrefix(got, want) {
			t.Errorf("%.20q: got %.80q, want %q", input, got, want)
		}
	}
}

func TestEmptyRowsAreCounted(t *testing.T) {
	for _, input := range []string{"a,b\n1,2\n,\n\n\"\", \n", "a\tb\n1\t2\n\t\n\n\t\n3\n"} {
		var notices []string
		o := records.Options{Notify: func(text string) { notices = append(notices, text) }}
		_ = records.Read(strings.NewReader(input), o, func(records.Record) {}) // an error must not suppress the notice
		if len(notices) != 1 || !strings.HasSuffix(notices[0], "empty: 2.") {
			t.Errorf("%q: %q", input, notices)
		}
	}
}

// A reader that fails stands for a pipe that has nothing more yet.
func TestRecordIsPassedOnBeforeMoreInputArrives(t *testing.T) {
	for _, input := range []string{"x\n", "{\"a\":1}\n", "[{\"a\":1}", "a,b\n1,2\n", "a\tb\n\"1\" x\t5\"\n"} {
		emitted := false
		blocked := readerFunc(func([]byte) (int, error) {
			if !emitted {
				t.Errorf("%q waits for more input", input)
			}
			return 0, io.ErrNoProgress
		})
		in := io.MultiReader(iotest.OneByteReader(strings.NewReader(input)), blocked)
		if err := records.Read(in, records.Options{Notify: func(string) {}}, func(records.Record) { emitted = true }); !errors.Is(err, io.ErrNoProgress) {
			t.Errorf("%q: %v", input, err)
		}
	}
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(b []byte) (int, error) { return f(b) }
