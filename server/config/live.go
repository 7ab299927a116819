package config

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/millrace-io/millrace/glob"
	"github.com/millrace-io/millrace/internal/syncx"
)

// Live is the configuration of a running node. Its methods may be called from any goroutine. Hooks
// must be registered before the node serves clients.
type Live struct {
	current atomic.Pointer[Config]

	// setMu serializes Set, from the first check to the last hook. It is separate from mu because a hook may wait for a log entry,
	// which must not block readers, Adopt or SetFact.
	setMu syncx.Mutex
	// start is the configuration at startup. written holds the settings that Rewrite has written. Both are guarded by setMu.
	start   *Config
	written map[string]bool
	keeper  Keeper // if nil, changes to cluster settings are lost at restart, like other changes

	// mu guards the fields below.
	mu     sync.RWMutex
	hooks  map[string][]func(*Config) error
	checks map[string][]func(*Config) error // called by Set only
	facts  map[string]string
	resets []func()
	files  *Config           // values from flags, variables and the file; written under both locks
	kept   map[string]string // the keeper's values at the last Set, Reset or Follow
	set    map[string]bool   // settings changed by Set since startup
}

// NewLive returns a Live that starts from c. The caller must not change c afterwards.
func NewLive(c *Config) *Live {
	l := &Live{
		start: c, files: c, hooks: map[string][]func(*Config) error{}, checks: map[string][]func(*Config) error{}, facts: map[string]string{},
		set: map[string]bool{}, setMu: syncx.NewMutex(),
	}
	l.current.Store(c)
	l.OnChange("log-level", func(c *Config) error {
		c.level.Set(c.LogLevel.slog())
		return nil
	})
	return l
}

// Config returns the current configuration, which is immutable (invariant 1).
func (l *Live) Config() *Config { return l.current.Load() }

// OnChange registers a hook that Set calls when it changes the setting. The hook receives the new configuration before readers can see
// it. It may reject the change by returning an error, which becomes part of the reply. If a later hook rejects the change, the hook is
// called again with the old configuration. Calls to Set are serialized, so a hook must not call Set.
func (l *Live) OnChange(name string, hook func(*Config) error) {
	if lookup(name) == nil {
		panic("config: OnChange of unknown setting " + name)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.hooks[name] = append(l.hooks[name], hook)
}

// Adopt changes values without calling hooks. It is for settings of Partition scope, whose values come from the replicated state,
// through a snapshot or a log entry. Adopt may run while a hook is waiting for that same entry.
func (l *Live) Adopt(change func(*Config)) {
	for {
		old := l.current.Load()
		next := old.clone()
		change(next)
		if l.current.CompareAndSwap(old, next) {
			return
		}
	}
}

// SetFact sets the value of a parameter that CONFIG GET reports and CONFIG SET can't change, such
// as the port on which the node listens.
func (l *Live) SetFact(name, value string) {
	if p := findParameter(name); p == nil || !p.immutable() {
		panic("config: SetFact of " + name)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.facts[name] = value
}

// OnResetStat registers a function that CONFIG RESETSTAT calls.
func (l *Live) OnResetStat(reset func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.resets = append(l.resets, reset)
}

// ResetStat calls the functions registered with OnResetStat.
func (l *Live) ResetStat() {
	l.mu.RLock()
	resets := l.resets
	l.mu.RUnlock()
	for _, reset := range resets {
		reset()
	}
}

// Match returns the name-value pairs of the CONFIG parameters that match pattern, case-insensitively, in declaration order. As in
// Redis, a name without wildcards is returned in the case that the client used.
func (l *Live) Match(pattern string) [][2]string {
	c := l.Config()
	folded := lower(pattern)
	var out [][2]string
	for _, p := range parameters {
		switch {
		case p.setting != nil && p.setting.Secret:
		case p.name == folded:
			out = append(out, [2]string{pattern, l.value(p, c)})
		case glob.Match(folded, p.name):
			out = append(out, [2]string{p.name, l.value(p, c)})
		}
	}
	return out
}

// Knows reports whether name is a known setting or parameter, and whether its value is secret. An unknown name is never reported as
// secret, although its value may be.
func (l *Live) Knows(name string) (known, secret bool) {
	name = lower(name)
	return lookup(name) != nil || findParameter(name) != nil, isSecret(name)
}

func (l *Live) value(p *parameter, c *Config) string {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if fact, ok := l.facts[p.name]; ok {
		return fact
	}
	return p.get(c)
}

// Set applies all name-value pairs atomically. The error is the CONFIG SET reply, including its error code.
func (l *Live) Set(pairs [][2]string) error {
	l.setMu.Lock()
	defer l.setMu.Unlock()
	changes, err := resolve(pairs)
	if err != nil {
		return err
	}
	old := l.Config()
	next := old.clone()
	if err := changes.apply(next); err != nil {
		return err
	}
	if err := l.check(changes, old, next); err != nil {
		return err
	}
	done, err := l.runHooks(changes, old, next)
	if err != nil {
		return err
	}
	if name, err := l.persist(changes, next); err != nil {
		return refused(name, errors.Join(err, undo(done, old)))
	}
	l.recordSet(changes)
	// Storing next directly would lose a concurrent Adopt.
	l.Adopt(func(c *Config) { err = changes.apply(c) })
	return err
}

// Settled is like Config, but waits for a change in progress to complete. Work started by a hook needs this, because hooks run before
// their change is visible. A hook must not call it.
func (l *Live) Settled() *Config {
	l.setMu.Lock()
	defer l.setMu.Unlock()
	return l.Config()
}

func (l *Live) recordSet(cs changes) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, change := range cs {
		if s := change.parameter.setting; s != nil {
			l.set[s.Name] = true
		}
	}
}

// runHooks calls the hooks of the changed settings, and returns those that can be undone. If one fails,
// the earlier hooks are called again with the old values, in reverse order.
//
// The hooks of requirepass run last, and are never undone: its old value is local to this node, so it may
// be empty or revoked although the cluster has a password.
func (l *Live) runHooks(cs changes, old, next *Config) (done []func(*Config) error, err error) {
	if i := slices.IndexFunc(cs, change.isPassword); i >= 0 {
		cs = slices.Concat(cs[:i], cs[i+1:], cs[i:i+1])
	}

	for _, change := range cs {
		for _, hook := range l.hooksOf(change.parameter, old, next) {
			if err := hook(next); err != nil {
				return nil, refused(change.parameter.name, errors.Join(err, undo(done, old)))
			}
			if !change.isPassword() {
				done = append(done, hook)
			}
		}
	}
	return done, nil
}

func (c change) isPassword() bool { return c.parameter.name == "requirepass" }

func undo(done []func(*Config) error, old *Config) error {
	var errs []error
	for i := len(done) - 1; i >= 0; i-- {
		errs = append(errs, done[i](old))
	}
	return errors.Join(errs...)
}

// mayDiffer reports whether the hooks must run even if c already has the value, because another node may have changed the password. An
// empty password disables authentication, so its hooks run only if the local value changes.
func (s *Setting) mayDiffer(c *Config) bool { return s.Name == "requirepass" && c.RequirePass != "" }

// hooksOf returns the hooks to call for a parameter, or nil if its value is unchanged.
func (l *Live) hooksOf(p *parameter, old, next *Config) []func(*Config) error {
	if p.setting == nil || !p.setting.File && p.setting.format(old) == p.setting.format(next) && !p.setting.mayDiffer(next) {
		return nil
	}
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.hooks[p.setting.Name]
}
