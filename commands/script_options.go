//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package commands

import (
	"errors"
	"strings"

	"github.com/millrace-io/millrace/internal/clients/inline"
	"github.com/millrace-io/millrace/internal/state/feature"
)

// options are the flags in a script's shebang line (#!lua flags=...), or the flags with which a function is registered.
type options struct {
	given                                              bool // false without a shebang, in which case only the user's ACL restricts the script
	noWrites, allowOOM, allowStale, noCluster, anySlot bool
}

// scriptFlag maps a flag name to its option.
type scriptFlag struct {
	name string
	of   func(o *options) *bool
}

// scriptFlags are in the order of FUNCTION LIST.
var scriptFlags = []scriptFlag{
	{"no-writes", func(o *options) *bool { return &o.noWrites }},
	{"allow-oom", func(o *options) *bool { return &o.allowOOM }},
	{"allow-stale", func(o *options) *bool { return &o.allowStale }},
	{"no-cluster", func(o *options) *bool { return &o.noCluster }},
	{"allow-cross-slot-keys", func(o *options) *bool { return &o.anySlot }},
}

// set enables the named flag. It returns false if the flag is unknown.
func (o *options) set(name string) bool {
	for _, f := range scriptFlags {
		if f.name == name {
			*f.of(o) = true
			return true
		}
	}
	return false
}

// parseShebang parses and strips a script's shebang line, if there is one.
func (o *options) parseShebang(text string) (body string, err error) {
	if !strings.HasPrefix(text, "#!") {
		return text, nil
	}
	line, rest, found := strings.Cut(text, "\n")
	if !found {
		return "", errors.New("ERR Invalid script shebang")
	}
	words := shebangWords(line)
	if words == nil {
		return "", errors.New("ERR Invalid engine in script shebang")
	}
	if words[0] != "#!lua" {
		return "", errors.New("ERR Unexpected engine in script shebang: " + words[0])
	}
	o.given = true
	for _, word := range words[1:] {
		flags, ok := strings.CutPrefix(word, "flags=")
		if !ok {
			return "", errors.New("ERR Unknown lua shebang option: " + word)
		}
		for flag := range strings.SplitSeq(flags, ",") {
			if flag != "" && !o.set(flag) {
				return "", errors.New("ERR Unexpected flag in script shebang: " + flag)
			}
		}
	}
	return "\n" + rest, nil
}

// shebangWords splits a shebang line into words. It returns nil if a quote is unterminated.
func shebangWords(line string) (all []string) {
	split, ok := inline.Split(nil, []byte(line))
	if !ok {
		return nil
	}
	for _, word := range split {
		all = append(all, string(word))
	}
	return all
}

var errQuotedFirstLine = errors.New("ERR Quotes in the first line of a script need level 3 of the log: see millrace cluster upgrade")

// checkShebangQuotes rejects quotes in the shebang line of a replicated script below feature level 3, because older versions reject
// them.
func checkShebangQuotes(c *Call, text string) error {
	if !c.BelowLevel(feature.Lua030) || !strings.HasPrefix(text, "#!") {
		return nil
	}
	if line, _, _ := strings.Cut(text, "\n"); strings.ContainsAny(line, `"'`) {
		return errQuotedFirstLine
	}
	return nil
}

// names returns the flags that are set.
func (o *options) names() (names []string) {
	for _, f := range scriptFlags {
		if *f.of(o) {
			names = append(names, f.name)
		}
	}
	return names
}

// checkFlags returns an error if the script's own flags forbid it to run.
func (r *scriptRun) checkFlags() error {
	o := &r.script.options
	switch {
	case !o.given:
		return nil
	case r.full != nil && !o.allowOOM && !o.noWrites:
		return r.full
	case o.noCluster && !hasWholeDatabase(r.call):
		return errors.New("ERR Can not run script on cluster, 'no-cluster' flag is set.")
	case !o.noWrites && r.call.Command.Flags&ReadOnly != 0:
		return errors.New("ERR Can not execute a script with write flag using *_ro command.")
	}
	return nil
}
