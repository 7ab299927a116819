package lua_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/state/lua"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// endless holds scripts that would run forever, or exhaust memory, if one of their operations were not charged steps.
var endless = []string{
	`local a = ("x"):rep(1e6) local b = a .. "y" local c = a .. "z" while true do local d = b == c end`,
	`local s = ("x"):rep(1e6) local t = {} while true do t[1] = s .. "y" end`,
	`local s = ("x"):rep(1e6) while true do s:gsub("x", "%0%0%0%0%0%0%0%0%0%0") end`,
	`local s = ("x"):rep(1e6) s:gsub(".+", ("%0"):rep(1e6))`,
	`local t = {} for i = 1, 1e9 do t[i] = ("x"):rep(1e6):sub(1, 1) end`,
	`local t = {} for i = 1, 1e9 do t[i] = (("x"):rep(1e6)):gmatch("x") end`,
	`local t = {} for i = 1, 1e9 do t[i] = coroutine.wrap(function() local s = ("x"):rep(1e6) coroutine.yield() return s end) t[i]() end`,
	`local t = {} for i = 1, 1e9 do t[i] = coroutine.wrap(function() do local s = ("x"):rep(1e6) end coroutine.yield() end) t[i]() end`,
	`local t = {} for i = 1, 1e9 do t[i] = {} end`,
	`while true do local t = {} end`,
	`while true do local f = function() return t end end`,
	`local t = {} for i = 1, 20000 do t[i] = i end while next(t) do t[next(t)] = nil end while true do for i = 1, 20000 do t["x" .. i] = i end while next(t) do t[next(t)] = nil end end`,
	`while true do local s = 0.1 .. 0.2 .. 0.3 .. 0.4 end`,
	`local s = ("9"):rep(1e6) while true do local n = s + 0 end`,
	`while true do string.format("%99.99f", 1e308) end`,
	`while true do string.format("%.14g", 1e-308) end`,
	`local t = {} for i = 1, 7000 do t[i] = i end local function f(...) return ... end while true do f(unpack(t)) end`,
	`local t = {} for i = 1, 7000 do t[i] = i end local function f(...) while true do local x = select(2, ...) end end f(unpack(t))`,
	`local t = {} for i = 1, 7000 do t[i] = i end local function f(...) return 1 end while true do f(unpack(t)) end`,
	`local t = {} for i = 1, 1e5 do t[i] = i % 1000 end while true do table.sort(t, function(a, b) return true end) end`,
	`local t = {} for i = 1, 1e5 do t[i] = (i * 7919) % 100003 end while true do table.sort(t) for i = 1, 1e5 do t[i] = (i * 7919) % 100003 end end`,
	`local t = {} for i = 1, 1e5 do t[i] = i end while true do table.insert(t, 1, 1) end`,
	`table.insert({}, 2^31, 1)`,
	`local f = ("a"):rep(150) while true do f:find(".-.-.-b") end`,
	`local f = ("a"):rep(1e6) while true do f:find(("a"):rep(1000) .. "b", 1, true) end`,
	`local p = ("a"):rep(1e7) while true do (""):find(p) end`,
	`local t = {} for i = 1, 1e9 do t[i] = loadstring(("x=1 "):rep(1e4)) end`,
	`while true do loadstring(("x=1 "):rep(1e4)) end`,
	`loadstring(("x=1 "):rep(1e7))`,
	`local function f() return f() + 1 end while true do pcall(f) end`,
	`local function f() return pcall(f) end while true do f() end`,
	`local function f(n) local c = coroutine.wrap(f) return c(n + 1) end while true do pcall(f, 1) end`,
	`local t = {} for i = 1, 2e6 do t[i] = {} end while true do local s = ("x"):rep(1e6) end`,
	`local t = {} for i = 1, 1000 do t = {t} end while true do pcall(cjson.encode, t) end`,
	`local t = {} t[1] = t while true do pcall(cjson.encode, t) end`,
	`local t = {} t[1] = t t[2] = t cjson.encode(t)`,
	`local t = {} t[1] = t t[2] = t cmsgpack.pack(t)`,
	`local t = {} t[1] = t t[2] = t while true do cmsgpack.pack(t) end`,
	`local s = "1" .. ("a"):rep(1e6) while true do pcall(cjson.decode, s) end`,
	`local s = "[1" .. (",1"):rep(1e6) .. "]" while true do cjson.decode(s) end`,
	`local s = ("["):rep(900) .. ("]"):rep(900) while true do cjson.decode(s) end`,
	`local s = cjson.encode({("\1"):rep(1e5)}) while true do cjson.encode(cjson.decode(s)) end`,
	`local s = cmsgpack.pack({1, 2, 3, "a", 1e10, {}}) while true do cmsgpack.unpack(s) end`,
	`local f = (" "):rep(1e7) while true do struct.size(f) end`,
	`local t = setmetatable({}, {__index = function(t, k) return t[k + 1] end}) while true do pcall(function() return t[1] end) end`,
	`local s = "x" while true do s = s .. s end`,
	`local s = "" while true do s = s .. "x" end`,
	`while true do ("x"):rep(1e5):upper() end`,
	`while true do ("x"):rep(1e5):reverse() end`,
	`local t = {} while true do t[#t + 1] = 1 t[#t] = nil end`,
	`while true do math.floor(1.5) end`,
	`while true do tostring(0.1) end`,
	`while true do coroutine.create(function() end) end`,
	`local t = {} for i = 1, 1e4 do t[i] = "a" end while true do table.concat(t, ",") end`,
	`local t = {} for i = 1, 1e4 do t[i] = 0.1 * i end while true do table.concat(t, ",") end`,
	`while true do pcall(error, "x") end`,
	`while true do pcall(function() local x = nil + 1 end) end`,
	`while true do local t = {1,2,3,4,5,6,7,8,9,10} end`,
	`while true do string.byte("abc", 1, -1) end`,
	`local t = {} for i = 1, 1e9 do t[i .. ""] = i end`,
	`local t = {} for i = 1, 1e9 do t[i * 0.5] = i end`,
	`local i = 0 while true do i = i + 1 end`,
	`local i = 0 while true do i = i ^ 1.5 end`,
	`local i = 0 while true do i = i % 1.5 end`,
	`local s = ("x"):rep(1e8) while true do s:gsub("x", function() s:gsub("x", function() s:gsub(".+", "%0%0") end) end) end`,
}

// A script always terminates, if necessary by exceeding a limit.
func TestEndlessScriptsEnd(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	for _, source := range endless {
		if err := everything(source, 1e6); err != nil {
			t.Errorf("%s: %v", source, err)
		}
	}
}

// FuzzSources runs arbitrary source code. A script may fail, but must neither panic nor run for long.
func FuzzSources(f *testing.F) {
	suite.Heavy(f, suite.NoRace, "slow with -race, and runs on one goroutine")
	paths, err := filepath.Glob("testdata/programs/*.lua")
	if err != nil || len(paths) == 0 {
		f.Fatalf("no programs: %v", err)
	}
	for _, path := range paths {
		source, err := os.ReadFile(path)
		if err != nil {
			f.Fatal(err)
		}
		for _, line := range strings.Split(string(source), "\n") {
			f.Add(line)
		}
		f.Add(string(source))
	}
	for _, source := range endless {
		f.Add(source)
	}
	f.Fuzz(func(t *testing.T, source string) {
		// The timeout is a thousand times the expected duration. It panics, because nothing else can stop a runaway script.
		defer time.AfterFunc(10*time.Second, func() { panic("the engine does not end: " + source) }).Stop()
		if err := everything(source, 1e6); err != nil {
			t.Error(err)
		}
	})
}

// everything runs a source with all libraries. It returns an error only if the interpreter fails, not if the script does.
func everything(source string, steps int64) error {
	chunk, err := lua.Compile(source, "p")
	if err != nil {
		return nil
	}
	run := lua.NewRun(libraries(), lua.Limits{Steps: steps, Memory: 64 << 20})
	_, err = run.Do(chunk)
	if limit := new(lua.LimitError); errors.As(err, &limit) && strings.Contains(limit.Message, "internal error") {
		return err
	}
	return nil
}

// libraries returns a library with all available functions.
func libraries() *lua.Library {
	l := lua.NewLibrary()
	l.Add("bit", lua.BitFunctions)
	l.Add("cjson", lua.JSONFunctions)
	l.Set("cjson", "null", lua.Null)
	l.Add("cmsgpack", lua.MsgpackFunctions)
	l.Add("struct", lua.StructFunctions)
	return l
}
