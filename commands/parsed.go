package commands

// Parsed sets a command's Check, Run and Quiet functions to wrappers that get the command's options from parse. Check parses the
// options before the command is appended to the log. Run and Quiet parse them again, because the log holds only the raw arguments.
// Quiet reports a command with invalid arguments as a no-op, since it only returns an error. If quiet is nil, c keeps its own Quiet.
//
// The options are passed by value, because a pointer would cause a heap allocation for every command.
func Parsed[O any](c Command, parse func(args [][]byte) (O, error), run func(c *Call, o O) error, quiet func(c *Call, o O) bool) Command {
	c.Check = func(args [][]byte) error { _, err := parse(args); return err }
	c.Run = func(c *Call) error {
		o, err := parse(c.Args)
		if err != nil {
			return err
		}
		return run(c, o)
	}
	if quiet != nil {
		c.Quiet = func(c *Call) bool {
			o, err := parse(c.Args)
			return err != nil || quiet(c, o)
		}
	}
	return c
}

// ParsedAt is like Parsed for options that depend on the current time in Unix ms, such as a TTL. Check passes 0 as the time. Parsed is
// not built on ParsedAt, because the extra wrapper would copy the options again, which adds 80 instructions to the 2,500 of an XADD.
func ParsedAt[O any](c Command, parse func(args [][]byte, now int64) (O, error), run func(c *Call, o O) error, quiet func(c *Call, o O) bool) Command {
	c.Check = func(args [][]byte) error { _, err := parse(args, 0); return err }
	c.Run = func(c *Call) error {
		o, err := parse(c.Args, c.Now)
		if err != nil {
			return err
		}
		return run(c, o)
	}
	if quiet != nil {
		c.Quiet = func(c *Call) bool {
			o, err := parse(c.Args, c.Now)
			return err != nil || quiet(c, o)
		}
	}
	return c
}
