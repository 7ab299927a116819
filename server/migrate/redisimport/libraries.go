package redisimport

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"
)

// libraries maps the names of function libraries to their source code.
type libraries map[string]string

// librariesOf converts the reply of FUNCTION LIST WITHCODE.
func librariesOf(list *redis.FunctionListCmd) (libraries, error) {
	all, err := list.Result()
	if err != nil {
		return nil, err
	}
	found := libraries{}
	for _, library := range all {
		found[library.Name] = library.Code
	}
	return found, nil
}

// add adds libraries. Two masters of a cluster must not have different code under one name.
func (l libraries) add(sources ...string) error {
	for _, source := range sources {
		name := libraryName(source)
		if other, known := l[name]; known && other != source {
			return fmt.Errorf("the masters have different versions of the function library %q: load the same version on all of them", name)
		}
		l[name] = source
	}
	return nil
}

// libraryName returns the name in a library's first line, such as "#!lua name=orders".
func libraryName(source string) string {
	shebang, _, _ := strings.Cut(source, "\n")
	for _, word := range strings.Fields(shebang) {
		if key, name, _ := strings.Cut(word, "="); strings.EqualFold(key, "name") {
			return strings.Trim(name, `"'`)
		}
	}
	return shebang
}

// loadLibrary loads a library. With replace it overwrites one of the same name.
func (l *Loader) loadLibrary(source string, replace bool) error {
	l.loaded = append(l.loaded, libraryName(source))
	load := call{"FUNCTION", "LOAD", source}
	if replace {
		load = call{"FUNCTION", "LOAD", "REPLACE", source}
	}
	return l.send(load, func(_ any, err error) error {
		if err != nil {
			return fmt.Errorf("load the function library %q: %w", libraryName(source), err)
		}
		return nil
	})
}

// setLibraries loads each library in want that the node lacks or has in another version. It deletes the libraries that are in unwanted
// but not in want.
func (l *Loader) setLibraries(want libraries, unwanted []string) error {
	if err := l.wait(); err != nil {
		return err
	}
	ctx := context.Background() // a rollback must also run after an interrupt
	has, err := librariesOf(l.conn.Client.FunctionList(ctx, redis.FunctionListQuery{WithCode: true}))
	if l.conn.Err() != nil {
		return connectionLost(l.conn.Err())
	}
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(has)) {
		if _, wanted := want[name]; !wanted && slices.Contains(unwanted, name) {
			if err := l.send(call{"FUNCTION", "DELETE", name}, nil); err != nil {
				return err
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(want)) {
		if has[name] != want[name] {
			if err := l.loadLibrary(want[name], true); err != nil {
				return err
			}
		}
	}
	return l.wait()
}
