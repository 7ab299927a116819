//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package commands

import (
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/lua"
	"github.com/millrace-io/millrace/internal/stats"
)

// library is a script that registers functions.
type library struct {
	name, source string
	functions    []*libraryFunction // in registration order
}

// libraryFunction is a function of a library.
type libraryFunction struct {
	compiled            // the library's compiled code; compiled.hash is the name of the function
	from        string  // the name of the library
	description *string // nil if there is none
}

// libraries holds the compiled libraries of a state. It is immutable.
type libraries struct {
	of        *keyspace.Libraries
	all       []*library                  // sorted by name
	functions map[string]*libraryFunction // keyed by lower-case name
}

// librarySources returns the library sources in the call's state or view.
func librarySources(c *Call) *keyspace.Libraries {
	if c.State == nil {
		return c.view.Libraries()
	}
	return c.State.Libraries()
}

// librariesOf returns the libraries of the call's state. After a restart they are loaded lazily.
func librariesOf(c *Call) *libraries { return c.scripts.librariesOf(librarySources(c)) }

func (s *scripts) librariesOf(sources *keyspace.Libraries) *libraries {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.libraries != nil && s.libraries.of == sources {
		return s.libraries
	}
	made, loaded := &libraries{of: sources, functions: map[string]*libraryFunction{}}, map[string]*library{}
	sources.Each(func(_, source string) {
		l, err := s.loadLocked(source)
		if err != nil {
			return // skip a library that only an older version could load
		}
		loaded[source] = l
		made.all = append(made.all, l)
		for _, f := range l.functions {
			made.functions[strings.ToLower(f.hash)] = f
		}
	})
	s.libraries, s.loaded = made, loaded
	return made
}

// putLibrary loads a library from source, or returns it from the cache.
func putLibrary(c *Call, source string) (*library, error) {
	if err := checkShebangQuotes(c, source); err != nil {
		return nil, err
	}
	c.scripts.mu.Lock()
	defer c.scripts.mu.Unlock()
	return c.scripts.loadLocked(source)
}

func (s *scripts) loadLocked(source string) (*library, error) {
	if l := s.loaded[source]; l != nil {
		return l, nil
	}
	l, err := s.table.libraries.get(source, loadLibrary)
	if err != nil || s.libraries == nil {
		return l, err
	}
	if len(s.loaded) > len(s.libraries.all)+maxLoaded {
		s.loaded = map[string]*library{}
	}
	s.loaded[source] = l
	return l, nil
}

// maxLoaded limits how many libraries are cached although they are not in the replicated state. Each rejected FUNCTION LOAD leaves one
// in the cache.
const maxLoaded = 16

// maxLoadingSteps is how many interpreter steps a library may take to register its functions.
const maxLoadingSteps = 1_000_000

// loadLibrary runs a library, so that it registers its functions.
func loadLibrary(source string) (*library, error) {
	name, body, err := splitLibrary(source)
	if err != nil {
		return nil, err
	}
	if len(source) > maxSource {
		return nil, errors.New("ERR Error compiling function: a library may have 4 MB")
	}
	chunk, err := lua.Compile(body, "user_function")
	if err != nil {
		return nil, errors.New("ERR Error compiling function: " + err.Error())
	}
	run := lua.NewRun(registrationLibrary(), lua.Limits{Steps: maxLoadingSteps, Memory: maxMemory})
	defer run.End()
	r := new(registration)
	run.Host = &scriptRun{loading: r}
	if _, err := run.Do(chunk); err != nil {
		return nil, errors.New("ERR Error registering functions: " + loadingError(err))
	}
	if len(r.functions) == 0 {
		return nil, errors.New("ERR No functions registered")
	}
	for _, f := range r.functions {
		f.chunk, f.from = chunk, name
	}
	return &library{name: name, source: source, functions: r.functions}, nil
}

func loadingError(err error) string {
	var limit *lua.LimitError
	var raised *lua.Error
	switch {
	case errors.As(err, &raised):
		return messageOf(raised.Value)
	case errors.As(err, &limit) && limit.Steps:
		return "ERR FUNCTION LOAD timeout"
	}
	return "ERR " + err.Error()
}

var errLibraryName = errors.New("ERR Library names can only contain letters, numbers, or underscores(_) and must be at least one character long")

// isLibraryName reports whether name is a valid library or function name.
func isLibraryName(name string) bool {
	return name != "" && strings.Trim(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_") == ""
}

// splitLibrary splits off a library's shebang line (#!lua name=...), and returns the name and the body.
func splitLibrary(source string) (name, body string, err error) {
	if !strings.HasPrefix(source, "#!") {
		return "", "", errors.New("ERR Missing library metadata")
	}
	line, rest, found := strings.Cut(source, "\n")
	if !found {
		return "", "", errors.New("ERR Invalid library metadata")
	}
	words, names := shebangWords(line), 0
	if words == nil {
		return "", "", errors.New("ERR Invalid library metadata")
	}
	for _, word := range words[1:] {
		if len(word) < 5 || !strings.EqualFold(word[:5], "name=") {
			return "", "", errors.New("ERR Invalid metadata value given: " + word)
		}
		names++
		if names > 1 {
			return "", "", errors.New("ERR Invalid metadata value, name argument was given multiple times")
		}
		name = word[5:]
	}
	switch engine := words[0][2:]; {
	case names == 0:
		return "", "", errors.New("ERR Library name was not given")
	case !isLibraryName(name):
		return "", "", errLibraryName
	case !strings.EqualFold(engine, "lua"):
		return "", "", errors.New("ERR Engine '" + engine + "' not found")
	}
	return name, "\n" + rest, nil
}

// Scripts returns how many scripts and functions the state has.
func (m *Machine) Scripts() stats.Scripts {
	return stats.Scripts{Cached: m.state.Scripts(), Functions: len(m.scripts.librariesOf(m.state.Libraries()).functions)}
}

// registration collects the functions that a library registers while it loads.
type registration struct {
	functions []*libraryFunction
	callbacks []lua.Value // parallel to functions
}

// callback returns the Lua callback of the named function.
func (r *registration) callback(name string) lua.Value {
	return r.callbacks[slices.IndexFunc(r.functions, func(f *libraryFunction) bool { return f.hash == name })]
}

// registrationLibrary returns the restricted API that a new library may call while it loads. A library that loads with this API also
// loads with the full API later.
var registrationLibrary = sync.OnceValue(func() *lua.Library {
	l := lua.NewLibrary()
	for _, name := range scriptTables {
		l.Add(name, lua.Functions{"register_function": lua.Host(registerFunction), "log": lua.Host(redisLog)})
		setScriptConstants(l, name)
	}
	l.Only(missingGlobal, scriptTables...)
	return l
})

// registerFunction implements redis.register_function(name, function) and its variant with a table of named arguments.
func registerFunction(c *lua.Call) error {
	r := c.Host.(*scriptRun).loading
	if r == nil {
		return raise(c, "ERR redis.register_function can only be called on FUNCTION LOAD command")
	}
	f, callback, errMsg := &libraryFunction{compiled: compiled{library: true, options: options{given: true}}}, lua.Value{}, ""
	switch len(c.Args) {
	case 1:
		callback, errMsg = f.readNamed(c.Args[0])
	case 2:
		callback, errMsg = f.readPlain(c.Args[0], c.Args[1])
	default:
		errMsg = "wrong number of arguments to redis.register_function"
	}
	switch {
	case errMsg != "":
		return raise(c, "ERR "+errMsg)
	case !isLibraryName(f.hash):
		return raise(c, errLibraryName.Error())
	case slices.ContainsFunc(r.functions, func(other *libraryFunction) bool { return strings.EqualFold(other.hash, f.hash) }):
		return raise(c, "ERR Function already exists in the library")
	}
	r.functions, r.callbacks = append(r.functions, f), append(r.callbacks, callback)
	return nil
}

// textOf converts a Lua string or number to a string.
func textOf(v lua.Value) (string, bool) {
	return v.String(), v.Kind() == lua.String || v.Kind() == lua.Number
}

// readPlain parses the positional arguments: a name and a function.
func (f *libraryFunction) readPlain(name, callback lua.Value) (_ lua.Value, errMsg string) {
	var ok bool
	f.hash, ok = textOf(name)
	if !ok {
		return callback, "first argument to redis.register_function must be a string"
	}
	if callback.Kind() != lua.Function {
		return callback, "second argument to redis.register_function must be a function"
	}
	return callback, ""
}

// readNamed parses a table of named arguments.
func (f *libraryFunction) readNamed(args lua.Value) (callback lua.Value, errMsg string) {
	if args.Kind() != lua.Table {
		return callback, "calling redis.register_function with a single argument is only applicable to Lua table (representing named arguments)."
	}
	named := false
	pairs := lua.Pairs(args)
	for i := 0; i < len(pairs); i += 2 {
		key, ok := textOf(pairs[i])
		if !ok {
			return callback, "named argument key given to redis.register_function is not a string"
		}
		v := pairs[i+1]
		text, isText := textOf(v)
		key = strings.ToLower(key)
		switch {
		case (key == "function_name" || key == "description") && !isText:
			return callback, key + " argument given to redis.register_function must be a string"
		case key == "function_name":
			f.hash, named = text, true
		case key == "description":
			f.description = &text
		case key == "callback" && v.Kind() != lua.Function:
			return callback, "callback argument given to redis.register_function must be a function"
		case key == "callback":
			callback = v
		case key != "flags":
			return callback, "unknown argument given to redis.register_function"
		case v.Kind() != lua.Table:
			return callback, "flags argument to redis.register_function must be a table representing function flags"
		case !f.setAll(v):
			return callback, "unknown flag given"
		}
	}
	switch {
	case !named:
		return callback, "redis.register_function must get a function name argument"
	case callback.IsNil():
		return callback, "redis.register_function must get a callback argument"
	}
	return callback, ""
}

// setAll enables all flags in a Lua list. It returns false if a flag is unknown.
func (o *options) setAll(flags lua.Value) bool {
	return !slices.ContainsFunc(lua.List(flags), func(flag lua.Value) bool {
		name, _ := textOf(flag)
		return !o.set(strings.ToLower(name))
	})
}
