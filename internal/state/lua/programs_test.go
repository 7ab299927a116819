package lua_test

import (
	"bytes"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/state/lua"
)

var update = flag.Bool("update", false, "have lua5.1 write what programs print, and add what new scripts return")

// addresses matches the addresses of lua5.1, and the numbers that we show in their place.
var addresses = regexp.MustCompile(`(table|function|thread): (builtin: )?0x[0-9a-f]+`)

// The programs print the same as in lua5.1.
func TestPrograms(t *testing.T) {
	paths, err := filepath.Glob("testdata/programs/*.lua")
	if err != nil || len(paths) == 0 {
		t.Fatalf("no programs: %v", err)
	}
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			source, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			expected := strings.TrimSuffix(path, ".lua") + ".txt"
			if *update {
				cmd := exec.Command("lua5.1", filepath.Base(path))
				cmd.Dir = filepath.Dir(path)
				out, err := cmd.Output()
				if err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(expected, addresses.ReplaceAll(out, []byte("$1")), 0o666); err != nil {
					t.Fatal(err)
				}
			}
			want, err := os.ReadFile(expected)
			if err != nil {
				t.Fatal(err)
			}
			got := addresses.ReplaceAllString(output(t, string(source), filepath.Base(path)), "$1")
			gotLines, wantLines := strings.Split(got, "\n"), strings.Split(string(want), "\n")
			for i := range max(len(gotLines), len(wantLines)) {
				if i >= len(gotLines) || i >= len(wantLines) || gotLines[i] != wantLines[i] {
					t.Fatalf("line %d is %q, want %q", i+1, strings.Join(gotLines[min(i, len(gotLines)):min(i+1, len(gotLines))], ""), strings.Join(wantLines[min(i, len(wantLines)):min(i+1, len(wantLines))], ""))
				}
			}
		})
	}
}

// output runs a program and returns what it prints.
func output(t *testing.T, source, name string) string {
	t.Helper()
	chunk, err := lua.Compile(source, name)
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	if _, err := lua.NewRun(printing(&out), lua.Limits{Steps: 1e9, Memory: 256 << 20, StrictRawget: true, IpairsIndexFirst: true}).Do(chunk); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

// printing returns a library whose print writes to out.
func printing(out *bytes.Buffer) *lua.Library {
	l := lua.NewLibrary()
	l.SetGlobal("print", l.NewFunction("print", func(c *lua.Call) error {
		for i, v := range c.Args {
			if i > 0 {
				out.WriteByte('\t')
			}
			out.WriteString(v.String())
		}
		out.WriteByte('\n')
		return nil
	}))
	return l
}
