package textfile_test

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf8"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/textfile"
)

func TestPlain(t *testing.T) {
	const want = "a\nü🎉\ufffd\n"
	for name, text := range map[string]string{
		"UTF-8": want, "with a mark": "\ufeff" + want, "of Windows": "a\r\nü🎉\ufffd\r\n", "of an old Mac": "a\rü🎉\ufffd\r",
		"UTF-16, little endian": "\xff\xfea\x00\r\x00\n\x00\xfc\x00\x3c\xd8\x89\xdf\xfd\xff\n\x00",
		"UTF-16, big endian":    "\xfe\xff\x00a\x00\n\x00\xfc\xd8\x3c\xdf\x89\xff\xfd\x00\n",
		"UTF-32, little endian": "\xff\xfe\x00\x00a\x00\x00\x00\n\x00\x00\x00\xfc\x00\x00\x00\x89\xf3\x01\x00\xfd\xff\x00\x00\n\x00\x00\x00",
		"UTF-32, big endian":    "\x00\x00\xfe\xff\x00\x00\x00a\x00\x00\x00\n\x00\x00\x00\xfc\x00\x01\xf3\x89\x00\x00\xff\xfd\x00\x00\x00\n",
	} {
		if got, err := textfile.Plain([]byte(text)); string(got) != want || err != nil {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
	for _, text := range []string{"", "a", "\xff", "caf\xe9", "one\nt\x00o"} {
		if got, err := textfile.Plain([]byte(text)); string(got) != text || err != nil {
			t.Errorf("%q became %q, %v", text, got, err)
		}
	}
}

func TestPlainRejectsInvalidText(t *testing.T) {
	for _, row := range []struct{ name, text, want string }{
		{"UTF-16 without a mark", "a\x00b\x00", "without a byte-order mark"},
		{"big endian without a mark", "\x00a\x00b", "without a byte-order mark"},
		{"UTF-32 without a mark", "\x00\x00\x00a", "without a byte-order mark"},
		{"Cyrillic without a mark", "\x14\x04\x30\x04\n\x00", "without a byte-order mark"},
		{"big-endian Cyrillic without a mark", "\x04\x14\x04\x30\x00\n", "without a byte-order mark"},
		{"Cyrillic without a mark or a line end", "\x14\x04\x30\x04!\x00", "without a byte-order mark"},
		{"odd length", "\xff\xfea\x00b", "not valid UTF-16"},
		{"odd length that ends like U+FFFD", "\xff\xfea\xfd\xff", "not valid UTF-16"},
		{"first half of a pair", "\xfe\xff\xd8\x3c\x00a", "not valid UTF-16"},
		{"second halves", "\xfe\xff\xdf\x89\xdf\x89", "not valid UTF-16"},
		{"half of a pair after U+FFFD", "\xfe\xff\xff\xfd\xd8\x3c", "not valid UTF-16"},
		{"beyond Unicode", "\x00\x00\xfe\xff\x00\x11\x00\x00", "not valid UTF-32"},
		{"truncated UTF-32", "\xff\xfe\x00\x00a\x00", "not valid UTF-32"},
	} {
		if got, err := textfile.Plain([]byte(row.text)); err == nil || !strings.Contains(err.Error(), row.want) {
			t.Errorf("%s: got %q, %v; want an error with %q", row.name, got, err, row.want)
		}
	}
}

func TestBinaryCertificateNeedsAConversionToPEM(t *testing.T) {
	path := filepath.Join(t.TempDir(), "node.der")
	must.OK(t, os.WriteFile(path, []byte("\x30\x82\x01\x00"), 0o600))
	if _, err := textfile.ReadPEM(path); err == nil || !strings.Contains(err.Error(), "to PEM") {
		t.Errorf("got %v, want advice to convert the file to PEM", err)
	}
}

// The result must be valid exactly if it encodes to the input again, wherever the reads end.
func FuzzReaderAltersNothing(f *testing.F) {
	f.Add([]byte("\xff\xfe" + strings.Repeat("a\x00\xfd\xff\x3c\xd8\x89\xdf", 2000)))
	f.Add([]byte("\xfe\xff" + strings.Repeat("\xff\xfd\x00a", 2000) + "\xd8\x3c"))
	f.Add([]byte("\x00\x00\xfe\xff\x00\x00\xff\xfd\x00\x00\xd8\x3c"))
	f.Fuzz(func(t *testing.T, input []byte) {
		mark, _ := textfile.MarkOf(input)
		if mark.Encoding == nil {
			return
		}
		input = input[len(mark.Bytes):]
		lenient, _ := mark.Encoding.NewDecoder().Bytes(input)
		again, _ := mark.Encoding.NewEncoder().Bytes(lenient)
		valid := bytes.Equal(again, input)
		for _, from := range []io.Reader{bytes.NewReader(input), iotest.OneByteReader(bytes.NewReader(input))} {
			got, err := io.ReadAll(textfile.NewReader(from, mark.Encoding))
			if err != nil {
				t.Fatal(err)
			}
			if utf8.Valid(got) != valid || (valid && !bytes.Equal(got, lenient)) {
				t.Errorf("%q, whose validity is %v, became %q", input, valid, got)
			}
		}
	})
}
