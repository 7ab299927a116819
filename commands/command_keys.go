package commands

// Key is a key among the arguments of a command.
type Key struct {
	Index int
	spec  *KeySpec // describes how the command accesses the key
}

// Keys caches the keys of one call, so that the session, the router and client tracking share a single search. The search is lazy: a
// node with one partition and no redirects often needs none.
type Keys struct {
	found    []Key
	searched bool
	// byKeyword ignores KeySpec.Find in specifications that have a Keyword, and a dead-letter key in another slot. Replicated scripts
	// need this old behavior below feature level 4.
	byKeyword bool
}

// Of returns the keys of the command in args, which must match the command's arity. Later calls return the cached result and ignore
// args.
func (k *Keys) Of(c *Command, args [][]byte) []Key {
	if !k.searched {
		k.found, k.searched = c.appendKeys(k.found[:0], args, k.byKeyword), true
	}
	return k.found
}

// Names returns the names of keys among args.
func Names(keys []Key, args [][]byte) [][]byte {
	names := make([][]byte, len(keys))
	for i, k := range keys {
		names[i] = args[k.Index]
	}
	return names
}

// maxReusedKeys is the largest capacity that Emptied reuses.
const maxReusedKeys = 64

// Emptied returns an empty Keys for the next call, reusing the memory of k.
func (k *Keys) Emptied() Keys {
	if cap(k.found) > maxReusedKeys {
		return Keys{}
	}
	return Keys{found: k.found[:0]}
}

// appendKeys appends the keys in args, which must match the command's arity. It tries FindKeys first. If that finds none because the
// arguments are invalid, it falls back to the key specifications, as Redis does.
func (c *Command) appendKeys(to []Key, args [][]byte, byKeyword bool) []Key {
	if c.FindKeys != nil && len(c.Keys) > 0 && !(byKeyword && c.NeedsTopics != nil && c.NeedsTopics(args)) {
		if found := c.FindKeys(args); found != nil {
			for _, i := range found {
				to = append(to, Key{i, &c.Keys[0]})
			}
			return to
		}
	}
	for i := range c.Keys {
		switch spec := &c.Keys[i]; {
		case spec.Counted:
			to = spec.appendCounted(to, args)
		case spec.Find == nil || byKeyword && spec.Keyword != "":
			to = spec.appendRange(to, args)
		default:
			for _, index := range spec.Find(args) {
				to = append(to, Key{index, spec})
			}
		}
	}
	return to
}

// appendCounted appends the keys that follow a key count. It appends none if the count exceeds the remaining arguments.
func (k *KeySpec) appendCounted(to []Key, args [][]byte) []Key {
	first := k.Begin + 1
	if n, ok := ParseInt(args[k.Begin]); ok && n <= int64((len(args)-first)/k.Step) {
		for i := range int(max(n, 0)) {
			to = append(to, Key{first + i*k.Step, k})
		}
	}
	return to
}

// appendRange appends the keys from Begin, or after the first Keyword, up to Last.
func (k *KeySpec) appendRange(to []Key, args [][]byte) []Key {
	first := k.Begin
	if k.Keyword != "" {
		first = FindWord(args, k.Begin, k.Keyword) + 1
		if first == 0 {
			return to
		}
	}
	last := first + k.Last
	if k.Last < 0 {
		last = len(args) + k.Last
		if k.Limit > 1 {
			last = first + (last-first+1)/k.Limit - 1
		}
	}
	for i := first; i <= last && i < len(args); i += k.Step {
		to = append(to, Key{i, k})
	}
	return to
}

// keyRange returns the key positions in the format of Redis before 7.0: the first key, the last key (negative counts from the end),
// and the step between keys. It returns zeros if this format cannot describe the keys, for example if they follow a keyword.
func (c *Command) keyRange() (first, last, step int) {
	for _, k := range c.Keys {
		if k.Keyword != "" || k.Counted || k.Find != nil || first != 0 && (last < 0 || k.Begin != last+1 || k.Step != 1 || step != 1) {
			// Omit these keys. The movablekeys flag signals to clients that there are more.
			continue
		}
		if first == 0 {
			first, step = k.Begin, k.Step
		}
		last = k.Last
		if last >= 0 {
			last += k.Begin
		}
	}
	return first, last, step
}

// Arguments shared by several key commands.
var (
	ManyKeysArgument        = Argument{Name: "key", Type: "key", KeySpec: 1, Multiple: true}
	ExpireConditionArgument = Argument{Name: "condition", Type: "oneof", Optional: true, Since: "7.0.0", Args: []Argument{
		{Name: "nx", Type: "pure-token", Token: "NX"},
		{Name: "xx", Type: "pure-token", Token: "XX"},
		{Name: "gt", Type: "pure-token", Token: "GT"},
		{Name: "lt", Type: "pure-token", Token: "LT"},
	}}
)
