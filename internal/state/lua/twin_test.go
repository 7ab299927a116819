package lua_test

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/state/lua"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

var (
	seed     = flag.Uint64("seed", 1, "seed of the first generated program")
	programs = flag.Int("programs", 200, "how many programs are generated")
)

const (
	batchSize = 100                     // programs per lua5.1 process
	between   = "-- the next program\n" // follows the output of each
)

// driver runs programs as runHere does.
const driver = `
function print(...) -- the one of lua5.1 ends a text at its first zero
	local texts = {...}
	for i = 1, select("#", ...) do texts[i] = tostring(texts[i]) end
	io.write(table.concat(texts, "\t"), "\n")
end
local function run(source)
	local f, message = loadstring(source, "=p")
	if not f then return print(message) end
	setfenv(f, setmetatable({}, {__index = _G}))
	local ok, message = pcall(f)
	local kind = type(message)
	if kind ~= "string" and kind ~= "number" then message = "(error object is a " .. kind .. " value)" end
	if not ok then print("error", message) end
end
`

// Generated programs print what they print in lua5.1, errors included.
func TestGeneratedPrograms(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	path := suite.Tool(t, "lua5.1")
	for first := *seed; first < *seed+uint64(*programs); first += batchSize {
		for i, want := range runThere(t, path, first, batchSize) {
			source := program(first + uint64(i))
			got := comparable(runHere(source))
			if want == unended {
				if !strings.Contains(got, "as many steps as it may") && !strings.Contains(got, "not enough memory") {
					t.Errorf("-seed=%d does not end in lua5.1, and here prints %.200q\n%s", first+uint64(i), got, numbered(source))
				}
				continue
			}
			line, differs := firstDifference(untilOverflow(got, comparable(want)))
			if differs && !isUndefined(source, got) && !dependsOnHost(t, path, source, want) {
				t.Errorf("-seed=%d: %s\n%s", first+uint64(i), line, numbered(source))
			}
		}
	}
}

// untilOverflow truncates both outputs before the line on which lua5.1 overflows its C stack. The depth at which that happens depends
// on the host program.
func untilOverflow(got, want string) (string, string) {
	before, _, overflows := strings.Cut(want, "C stack overflow")
	if !overflows {
		return got, want
	}
	whole := strings.LastIndexByte(before, '\n') + 1
	return got[:min(whole, len(got))], want[:whole]
}

// unended stands for the output of a program that does not terminate in lua5.1. This interpreter must stop it with a limit.
const unended = "\x00"

// runThere runs programs in lua5.1, and returns what each prints.
func runThere(t *testing.T, path string, first uint64, n int) []string {
	var all strings.Builder
	all.WriteString(driver)
	for i := range uint64(n) {
		fmt.Fprintf(&all, "run(%s) print(%s)\n", quoted(program(first+i)), quoted(between))
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second) // a batch of a hundred needs less than a second
	defer cancel()
	cmd := exec.CommandContext(ctx, path, "-")
	cmd.Stdin = strings.NewReader(all.String())
	out, err := cmd.CombinedOutput()
	switch {
	case err == nil:
		return strings.Split(strings.TrimSuffix(string(out), between+"\n"), between+"\n")
	case ctx.Err() == nil:
		t.Fatalf("lua5.1: %v\n%s", err, out)
	case n == 1:
		return []string{unended}
	}
	return append(runThere(t, path, first, n/2), runThere(t, path, first+uint64(n/2), n-n/2)...)
}

// isUndefined reports whether the output of a program depends on the length of a table with holes, or on the order of
// pairs. Lua defines neither.
func isUndefined(source, got string) (depends bool) {
	lua.WithOtherTables(func() { depends = depends || comparable(runHere(source)) != got })
	return depends
}

// dependsOnHost reports whether lua5.1 prints something else if its C stack starts deeper. An error handler
// that fails is called again until that stack overflows.
func dependsOnHost(t *testing.T, path, source, want string) bool {
	cmd := exec.CommandContext(t.Context(), path, "-")
	cmd.Stdin = strings.NewReader(fmt.Sprintf("%spcall(run, %s)\n", driver, quoted(source)))
	out, err := cmd.CombinedOutput()
	return err == nil && comparable(string(out)) != comparable(want)
}

// runHere runs a program in this interpreter and returns its output, including any error.
func runHere(source string) string {
	var out bytes.Buffer
	chunk, err := lua.Compile(source, "p")
	if err != nil {
		return err.Error() + "\n"
	}
	run := lua.NewRun(printing(&out), lua.Limits{Steps: 1e8, Memory: 256 << 20, StrictRawget: true, IpairsIndexFirst: true})
	if _, err := run.Do(chunk); err != nil {
		fmt.Fprintf(&out, "error\t%v\n", err)
	}
	return out.String()
}

// quoted returns s as a Lua string literal.
func quoted(s string) string {
	var b strings.Builder
	b.WriteByte('"')
	for _, c := range []byte(s) {
		fmt.Fprintf(&b, `\%03d`, c)
	}
	b.WriteByte('"')
	return b.String()
}

// signs matches the sign of zero and of NaN. In lua5.1, 0 and -0 share one constant, whichever the compiler sees first, and the sign
// of NaN depends on the CPU.
var signs = regexp.MustCompile(`-(0|nan)\b([^.]|$)`)

// driverPositions matches source positions in the driver, which error reports for a high level argument.
var driverPositions = regexp.MustCompile(`stdin:\d+: `)

// comparable removes what may differ between the interpreters: addresses, some signs, and positions in the driver.
func comparable(out string) string {
	return signs.ReplaceAllString(addresses.ReplaceAllString(driverPositions.ReplaceAllString(out, ""), "$1"), "$1$2")
}

func firstDifference(got, want string) (line string, differs bool) {
	a, b := strings.Split(got, "\n"), strings.Split(want, "\n")
	for i := range max(len(a), len(b)) {
		if i >= len(a) || i >= len(b) || a[i] != b[i] {
			return fmt.Sprintf("line %d is\n  %q, with lua5.1\n  %q", i+1, strings.Join(a[min(i, len(a)):min(i+1, len(a))], ""), strings.Join(b[min(i, len(b)):min(i+1, len(b))], "")), true
		}
	}
	return "", false
}

func numbered(source string) string {
	var b strings.Builder
	for i, line := range strings.Split(source, "\n") {
		fmt.Fprintf(&b, "%3d %s\n", i+1, line)
	}
	return b.String()
}
