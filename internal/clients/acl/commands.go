package acl

import (
	"maps"
	"slices"
	"strings"
)

// Catalog maps command names to numbers, which start at 0.
type Catalog interface {
	// Command returns the command with the given full name, such as "xgroup|create". Case is ignored.
	Command(name string) (c Command, ok bool)
	// Category returns the numbers of the commands in a category, including all subcommands of its container commands.
	Category(name string) (numbers []int, ok bool)
	// Len returns the number of commands.
	Len() int
	// Names returns the full names of all commands, with each container before its subcommands.
	Names() []string
}

// Command is a command that a rule can name.
type Command struct {
	Name string // the full name
	// Numbers lists the numbers of the command and its subcommands.
	Numbers   []int
	Container bool // it has subcommands
	Sub       bool // it is a subcommand
}

// lenient is a Catalog that accepts every name. Unknown commands have no number.
type lenient struct{ Catalog }

func (l lenient) Command(name string) (Command, bool) {
	if c, ok := l.Catalog.Command(name); ok {
		return c, true
	}
	if c, ok := l.Catalog.Command(name[:max(strings.IndexByte(name, '|'), 0)]); ok && !c.Container {
		return Command{}, false // name has the form command|argument, which allows one first argument
	}
	return Command{Name: strings.ToLower(name), Container: true}, true
}

func (l lenient) Category(name string) ([]int, bool) {
	numbers, _ := l.Catalog.Category(name)
	return numbers, true
}

// commandSet is a set of commands. The zero value is empty.
type commandSet struct {
	// every is set if the set started with all commands, including those of later versions. all is set if none was removed since.
	every, all bool
	rules      []string // later additions and removals, in order
	numbers    []uint64 // a bit for each command
	// firstArgs lists the first arguments with which a command is allowed although it is not in the set.
	firstArgs map[int][]string
}

func everyCommand(c Catalog) commandSet {
	s := commandSet{every: true, all: true}
	for n := range c.Len() {
		s.set(n, true)
	}
	return s
}

func (s *commandSet) clone() commandSet {
	n := *s
	n.rules, n.numbers, n.firstArgs = slices.Clone(s.rules), slices.Clone(s.numbers), maps.Clone(s.firstArgs)
	return n
}

func (s *commandSet) set(number int, in bool) {
	word, bit := number/64, uint64(1)<<(number%64)
	for len(s.numbers) <= word {
		s.numbers = append(s.numbers, 0)
	}
	if in {
		s.numbers[word] |= bit
	} else {
		s.numbers[word] &^= bit
		s.all = false
	}
	delete(s.firstArgs, number)
}

func (s *commandSet) has(number int) bool {
	word := number / 64
	return s.all || word < len(s.numbers) && s.numbers[word]&(1<<(number%64)) != 0
}

// apply adds or removes the commands that name denotes, such as "get", "xgroup|create" or "@read".
func (s *commandSet) apply(c Catalog, add bool, name string) error {
	if category, is := strings.CutPrefix(name, "@"); is {
		numbers, ok := c.Category(category)
		if !ok {
			return errUnknownName
		}
		s.change(numbers, add, name)
		return nil
	}
	if cmd, ok := c.Command(name); ok {
		s.change(cmd.Numbers, add, cmd.Name)
		return nil
	}
	if !add || !strings.Contains(name, "|") {
		return errUnknownName
	}
	return s.allowFirstArg(c, name)
}

func (s *commandSet) change(numbers []int, add bool, name string) {
	for _, n := range numbers {
		s.set(n, add)
	}
	s.addRule(add, name)
}

// allowFirstArg allows a command that has no subcommands to run with one specific first argument, as in "+select|0".
func (s *commandSet) allowFirstArg(c Catalog, name string) error {
	at := strings.LastIndexByte(name, '|')
	cmd, ok := c.Command(name[:at])
	switch {
	case !ok:
		return errUnknownName
	case cmd.Sub:
		return errFirstArg
	case at == len(name)-1:
		return errSyntax
	case cmd.Container:
		return errUnknownName
	}
	if s.firstArgs == nil {
		s.firstArgs = make(map[int][]string)
	}
	number := cmd.Numbers[0]
	s.firstArgs[number] = append(slices.Clip(s.firstArgs[number]), strings.ToLower(name[at+1:]))
	s.addRule(true, name)
	return nil
}

// addRule appends a rule to the list and removes the earlier rules that it overrides.
func (s *commandSet) addRule(add bool, name string) {
	name = strings.ToLower(name)
	s.rules = slices.DeleteFunc(s.rules, func(rule string) bool {
		return rule[1:] == name || strings.HasPrefix(rule[1:], name+"|")
	})
	sign := "-"
	if add {
		sign = "+"
	}
	s.rules = append(s.rules, sign+name)
}

// allows reports whether the set contains the command, or allows it with the given first argument.
func (s *commandSet) allows(number int, args [][]byte) bool {
	if s.has(number) {
		return true
	}
	return len(args) > 1 && slices.ContainsFunc(s.firstArgs[number], func(first string) bool {
		return strings.EqualFold(first, string(args[1]))
	})
}

// String returns the rules that define the set.
func (s *commandSet) String() string {
	first := "-@all"
	if s.every {
		first = "+@all"
	}
	return strings.Join(append([]string{first}, s.rules...), " ")
}
