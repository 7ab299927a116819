package config

import (
	"errors"
	"sync"
	"sync/atomic"

	"github.com/millrace-io/millrace/glob"
)

// Live is the configuration of a running node. Its methods may be called from any goroutine. Hooks
// must be registered before the node serves clients.
type Live struct {
	current atomic.Pointer[Config]

	// setting lets one Set run at a time, from the first check to the last hook. It is a lock of
	// its own because a hook may take as long as a log entry does, and readers, Adopt and SetFact
	// must not wait for that.
	setting sync.Mutex
	// start is the configuration with which the node started. written are the settings that Rewrite
	// has written. Both are covered by setting.
	start   *Config
	written map[string]bool
	keeper  Keeper // nil: settings of the cluster last until the next start, as others do

	// mu covers what follows.
	mu     sync.RWMutex
	hooks  map[string][]func(*Config) error
	checks map[string][]func(*Config) error // called by Set only
	facts  map[string]string
	resets []func()
	files  *Config           // what flags, variables and the file say; written under both locks
	kept   map[string]string // what the keeper had at the last Set, Reset or Follow
	set    map[string]bool   // what Set has changed since the start
}

// NewLive returns a Live that starts from c. The caller must not change c afterwards.
func NewLive(c *Config) *Live {
	l := &Live{
		start: c, files: c, hooks: map[string][]func(*Config) error{}, checks: map[string][]func(*Config) error{}, facts: map[string]string{},
		set: map[string]bool{},
	}
	l.current.Store(c)
	l.OnChange("log-level", func(c *Config) error {
		c.level.Set(c.LogLevel.slog())
		return nil
	})
	return l
}

// Config returns the present values (invariant 1).
func (l *Live) Config() *Config { return l.current.Load() }

// OnChange registers a hook that Set calls when it changes the setting. The hook gets the new
// configuration before readers can see it. It may refuse the change: its error becomes part of the
// reply. When a later hook refuses, the hook is called again with the old configuration. Only one
// Set runs at a time, so a hook must not call Set.
func (l *Live) OnChange(name string, hook func(*Config) error) {
	if lookup(name) == nil {
		panic("config: OnChange of unknown setting " + name)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.hooks[name] = append(l.hooks[name], hook)
}

// Adopt changes values without calling hooks. It is for settings of Partition scope: the replicated
// state decides their value, whether a snapshot or a log entry has set it. Adopt may run while a
// hook waits for that very entry.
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

// ResetStat calls the functions that OnResetStat has registered.
func (l *Live) ResetStat() {
	l.mu.RLock()
	resets := l.resets
	l.mu.RUnlock()
	for _, reset := range resets {
		reset()
	}
}

// Match returns the parameters of CONFIG whose name matches the pattern, in any case, as pairs of
// name and value in the order of declaration. A name without wildcards is returned in the case in
// which the client wrote it, as in Redis.
func (l *Live) Match(pattern string) [][2]string {
	c := l.Config()
	folded := lower(pattern)
	var out [][2]string
	for _, p := range parameters {
		switch {
		case p.name == folded:
			out = append(out, [2]string{pattern, l.value(p, c)})
		case glob.Match(folded, p.name):
			out = append(out, [2]string{p.name, l.value(p, c)})
		}
	}
	return out
}

// Knows reports whether there is a setting or a parameter with that name, and whether its value is a secret. An unknown name is
// never reported as a secret, though its value may be one.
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

// Set changes all pairs of name and value, or none. The error is the reply of
// CONFIG SET, code included.
func (l *Live) Set(pairs [][2]string) error {
	l.setting.Lock()
	defer l.setting.Unlock()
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
	done, err := l.run(changes, old, next)
	if err != nil {
		return err
	}
	if name, err := l.keep(changes, next); err != nil {
		return refused(name, errors.Join(err, undo(done, old)))
	}
	l.noteSet(changes)
	// Storing next would lose a value that was adopted in the meantime.
	l.Adopt(func(c *Config) { err = changes.apply(c) })
	return err
}

// Settled is Config behind a change that is under way. Work that a hook has begun needs it: hooks run before their change counts. A hook
// must not call it.
func (l *Live) Settled() *Config {
	l.setting.Lock()
	defer l.setting.Unlock()
	return l.Config()
}

func (l *Live) noteSet(cs changes) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, change := range cs {
		if s := change.parameter.setting; s != nil {
			l.set[s.Name] = true
		}
	}
}

// run calls the hooks of the settings that change, and returns them. When one refuses, the hooks
// before it are called again with the old values, the last one first.
func (l *Live) run(changes changes, old, next *Config) (done []func(*Config) error, err error) {
	for _, change := range changes {
		for _, hook := range l.hooksOf(change.parameter, old, next) {
			if err := hook(next); err != nil {
				return nil, refused(change.parameter.name, errors.Join(err, undo(done, old)))
			}
			done = append(done, hook)
		}
	}
	return done, nil
}

func undo(done []func(*Config) error, old *Config) error {
	var errs []error
	for i := len(done) - 1; i >= 0; i-- {
		errs = append(errs, done[i](old))
	}
	return errors.Join(errs...)
}

// mayDiffer reports whether the hooks must run even if c already has the value: another node may have changed the password. An
// empty password opens the node, so its hooks run only if the value here changes.
func (s *Setting) mayDiffer(c *Config) bool { return s.Name == "requirepass" && c.RequirePass != "" }

// hooksOf returns the hooks to call for a parameter: none if its value stays the same.
func (l *Live) hooksOf(p *parameter, old, next *Config) []func(*Config) error {
	if p.setting == nil || !p.setting.File && p.setting.format(old) == p.setting.format(next) && !p.setting.mayDiffer(next) {
		return nil
	}
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.hooks[p.setting.Name]
}
