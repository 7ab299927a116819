//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package commands

import (
	"crypto/sha1"
	"encoding/hex"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/millrace-io/millrace/internal/clients/acl"
	"github.com/millrace-io/millrace/internal/state/lua"
	"github.com/millrace-io/millrace/resp/wire"
)

// SCRIPT manages the script cache that EVALSHA uses. The cache is part of the replicated state, so it exists on all replicas and
// survives restarts.
// https://redis.io/docs/latest/commands/script-load/
var script = Command{
	Name: "script", Syntax: "SCRIPT",
	Summary: "A container for Lua scripts management commands.",
	Since:   "2.6.0", Group: "scripting", Complexity: "Depends on subcommand.",
	Arity: -2, Categories: CatSlow,

	Sub: []*Command{&scriptDebug, &scriptExists, &scriptFlush, &scriptKill, &scriptLoad, HelpCommand("script", "scripting", "5.0.0", CatScripting,
		"DEBUG (YES|SYNC|NO)", "    Set the debug mode for subsequent scripts executed.",
		"EXISTS <sha1> [<sha1> ...]", "    Return information about the existence of the scripts in the script cache.",
		"FLUSH [ASYNC|SYNC]", "    Flush the Lua scripts cache.",
		"KILL", "    Kill the currently executing Lua script.",
		"LOAD <script>", "    Load a script into the scripts cache without executing it.")},
}

const scriptCategories = CatSlow | CatScripting

var scriptLoad = Command{
	Name: "load", Syntax: "SCRIPT LOAD script",
	Summary: "Loads a server-side Lua script to the script cache.",
	Since:   "2.6.0", Group: "scripting", Complexity: "O(N) with N being the length in bytes of the script body.",
	Arguments: []Argument{{Name: "script", Type: "string"}},
	Arity:     3, Flags: NoScript | Stale, Categories: scriptCategories,
	Tips:  []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
	Level: 2, Class: Log, Spread: spreadOK,
	Run: func(c *Call) error {
		hash := hashOf(c.Args[2])
		if _, err := compileScript(c, hash, string(c.Args[2])); err != nil {
			return err
		}
		c.State.KeepScript(hash, string(c.Args[2]))
		c.Out = wire.AppendBulkString(c.Out, hash)
		return nil
	},
}

var scriptExists = Command{
	Name: "exists", Syntax: "SCRIPT EXISTS sha1 [sha1 ...]",
	Summary: "Determines whether server-side Lua scripts exist in the script cache.",
	Since:   "2.6.0", Group: "scripting",
	Complexity: "O(N) with N being the number of scripts to check (so checking a single script is an O(1) operation).",
	Differences: "Returns 1 only if every partition has the script. SCRIPT LOAD caches it in all partitions, EVAL only in its first key's " +
		"partition.",
	Arguments: []Argument{{Name: "sha1", Type: "string", Multiple: true}},
	Arity:     -3, Flags: NoScript, Categories: scriptCategories,
	Tips:  []string{"request_policy:all_shards", "response_policy:agg_logical_and"},
	Class: Read, Spread: spreadAll,
	Run: func(c *Call) error {
		c.Out = wire.AppendArray(c.Out, len(c.Args)-2)
		for _, hash := range c.Args[2:] {
			_, ok := c.State.Script(strings.ToLower(string(hash)))
			c.Out = wire.AppendInt(c.Out, int64(Yes(ok)))
		}
		return nil
	},
}

var scriptFlush = Command{
	Name: "flush", Syntax: "SCRIPT FLUSH [ASYNC | SYNC]",
	Summary: "Removes all server-side Lua scripts from the script cache.",
	Since:   "2.6.0", Group: "scripting", Complexity: "O(N) with N being the number of scripts in cache",
	Arguments: []Argument{{Name: "async", Type: "oneof", Optional: true, Since: "6.2.0", Args: []Argument{{Name: "async", Type: "pure-token", Token: "ASYNC"}, {Name: "sync", Type: "pure-token", Token: "SYNC"}}}},
	History:   [][2]string{{"6.2.0", "Added the `ASYNC` and `SYNC` flushing mode modifiers."}},
	Arity:     -2, Flags: NoScript, Categories: scriptCategories,
	Tips:  []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
	Class: Log, Spread: spreadFlush, Level: 2,
	Check: checkScriptFlush,
	Run: func(c *Call) error {
		if err := checkScriptFlush(c.Args); err != nil {
			return err
		}
		c.State.FlushScripts()
		c.Out = wire.AppendSimple(c.Out, "OK")
		return nil
	},
}

func checkScriptFlush(args [][]byte) error {
	if n := len(args); n > 3 || n == 3 && !isFlushMode(args[2]) {
		return errors.New("ERR SCRIPT FLUSH only support SYNC|ASYNC option")
	}
	return nil
}

var scriptKill = Command{
	Name: "kill", Syntax: "SCRIPT KILL",
	Summary: "Terminates a server-side Lua script during execution.",
	Since:   "2.6.0", Group: "scripting", Complexity: "O(1)",
	Differences: "Kills only read-only scripts. Other scripts run on every replica until they finish or reach the step limit.",
	Arity:       2, Flags: NoScript | AllowBusy, Categories: scriptCategories,
	Tips:  []string{"request_policy:all_shards", "response_policy:one_succeeded"},
	Class: Own,
	Serve: killScripts,
}

var scriptDebug = Command{
	Name: "debug", Syntax: "SCRIPT DEBUG <YES | SYNC | NO>",
	Summary: "Sets the debug mode of server-side Lua scripts.",
	Since:   "3.2.0", Group: "scripting", Complexity: "O(1)",
	Differences: "There is no debugger: only NO is accepted.",
	Arguments: []Argument{{Name: "mode", Type: "oneof", Args: []Argument{
		{Name: "yes", Type: "pure-token", Token: "YES"}, {Name: "sync", Type: "pure-token", Token: "SYNC"}, {Name: "no", Type: "pure-token", Token: "NO"},
	}}},
	Arity: 3, Flags: NoScript, Categories: scriptCategories,
	Class: Own,
	Serve: func(c *ServeCall) error {
		if !EqualFold(c.Args[2], "no") {
			return errors.New("ERR the Lua debugger is not supported: only SCRIPT DEBUG NO is accepted")
		}
		c.Out = wire.AppendSimple(c.Out, "OK")
		return nil
	},
}

// scripts holds what a machine's scripts share: the command table and the compiled scripts. Script sources are cached in the
// replicated state.
type scripts struct {
	table  *Table
	logger *slog.Logger
	slots  ScriptSlots // receives reports of the hash slots that scripts use; may be nil

	// logged counts the scripts that are being applied from the log, and viewing counts the read-only scripts that run on snapshot
	// views. Incrementing ended kills the latter.
	logged, viewing atomic.Int32
	ended           atomic.Uint32

	mu        sync.Mutex
	compiled  map[string]*compiled // by hash
	libraries *libraries           // compiled for the state that last needed them
	loaded    map[string]*library  // by source; the current libraries and any loaded since
	rules     string               // the ACL rules that rightsOf parsed last
	rights    *acl.User            // parsed form of rules, or nil
}

// maxSource is the maximum size of a script's source. Compiling briefly needs several hundred times as much memory, on every replica.
const maxSource = 4 << 20

// maxCompiled is how many compiled scripts are kept.
const maxCompiled = 1000

// compiled is a script that can run, or a function of a library.
type compiled struct {
	hash    string // SHA-1 of the script, or the name of the function
	chunk   *lua.Chunk
	library bool // the chunk registers the function
	options
}

// hashOf returns the name of a script: its SHA-1.
func hashOf[T string | []byte](text T) string {
	sum := sha1.Sum([]byte(text))
	return hex.EncodeToString(sum[:])
}

// compileScript is like compile for a script that may be replicated through the log. It rejects scripts that older replicas would
// reject.
func compileScript(c *Call, hash, text string) (*compiled, error) {
	if err := checkShebangQuotes(c, text); err != nil {
		return nil, err
	}
	return c.scripts.compile(hash, text)
}

// lowerHash returns a hash in lower case. It does not allocate if the hash is already the name of a compiled script.
func (s *scripts) lowerHash(hash []byte) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.compiled[string(hash)]; c != nil {
		return c.hash
	}
	return strings.ToLower(string(hash))
}

// compile returns the compiled script, from the cache if possible.
func (s *scripts) compile(hash, text string) (*compiled, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.compiled[hash]; c != nil {
		return c, nil
	}
	c, err := s.table.scripts.get(text, compileSource)
	if err != nil {
		return nil, err
	}
	if len(s.compiled) >= maxCompiled {
		s.compiled = nil
	}
	if s.compiled == nil {
		s.compiled = map[string]*compiled{}
	}
	s.compiled[hash] = c
	return c, nil
}

func compileSource(text string) (*compiled, error) {
	if len(text) > maxSource {
		return nil, errors.New("ERR Error compiling script (new function): a script may have 4 MB")
	}
	c := &compiled{hash: hashOf(text)}
	body, err := c.parseShebang(text)
	if err != nil {
		return nil, err
	}
	if c.chunk, err = lua.Compile(body, "user_script"); err != nil {
		return nil, errors.New("ERR Error compiling script (new function): " + err.Error())
	}
	return c, nil
}
