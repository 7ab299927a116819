//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package control

import (
	"errors"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/clients/tracking"
	"github.com/millrace-io/millrace/resp/wire"
)

var (
	errOneRedirect  = errors.New("ERR A client can only redirect to a single other client")
	errNoRedirect   = errors.New("ERR The client ID you want redirect to does not exist")
	errPrefixAlone  = errors.New("ERR PREFIX option requires BCAST mode to be enabled")
	errBCastOptions = errors.New("ERR OPTIN and OPTOUT are not compatible with BCAST")
	errOptBoth      = errors.New("ERR You can't specify both OPTIN mode and OPTOUT mode")
	errSwitchBCast  = errors.New("ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it with a different mode.")
	errSwitchOpt    = errors.New("ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it with a different mode.")
)

// CLIENT TRACKING ON|OFF and options. It is a barrier, so that the change applies to
// exactly the commands after it in the pipeline.
// https://redis.io/docs/latest/commands/client-tracking/
var clientTracking = Command{
	Name: "tracking", Syntax: "CLIENT TRACKING <ON | OFF> [REDIRECT client-id] [PREFIX prefix [PREFIX prefix ...]] [BCAST] [OPTIN] [OPTOUT] [NOLOOP]",
	Summary: "Controls server-assisted client-side caching for the connection.",
	Since:   "6.0.0", Group: "connection", Complexity: "O(1). Some options may introduce additional complexity.",
	// BCAST batches the keys of one command, while Redis batches those of several. Turning tracking off drops the tracked keys
	// immediately.
	Differences: "An invalidation caused by the connection itself arrives before the command's reply, not after it, unless the reply contains the " +
		"old value. SWAPDB invalidates all keys. In a transaction, the command takes effect after EXEC.",
	Arguments: []Argument{
		{Name: "status", Type: "oneof", Args: []Argument{
			{Name: "on", Type: "pure-token", Token: "ON"},
			{Name: "off", Type: "pure-token", Token: "OFF"},
		}},
		{Name: "client-id", Type: "integer", Token: "REDIRECT", Optional: true},
		{Name: "prefix", Type: "string", Token: "PREFIX", Optional: true, Multiple: true, MultipleToken: true},
		{Name: "bcast", Type: "pure-token", Token: "BCAST", Optional: true},
		{Name: "optin", Type: "pure-token", Token: "OPTIN", Optional: true},
		{Name: "optout", Type: "pure-token", Token: "OPTOUT", Optional: true},
		{Name: "noloop", Type: "pure-token", Token: "NOLOOP", Optional: true},
	},
	Arity: -3, Flags: clientFlags, Categories: CatSlow | CatConnection,
	Class: Barrier,
	Serve: func(c *ServeCall) error {
		o, err := parseTracking(c)
		if err != nil {
			return err
		}
		switch {
		case commands.EqualFold(c.Args[2], "on"):
			if err := checkTracking(o, c.Session.Tracking()); err != nil {
				return err
			}
			c.Session.Track(o)
		case commands.EqualFold(c.Args[2], "off"):
			c.Session.StopTracking()
		default:
			return commands.ErrSyntax
		}
		c.Out = wire.AppendSimple(c.Out, "OK")
		return nil
	},
}

// parseTracking parses the options.
func parseTracking(c *ServeCall) (o tracking.Options, err error) {
	for args := c.Args[3:]; len(args) > 0; args = args[1:] {
		switch word := args[0]; {
		case commands.EqualFold(word, "redirect") && len(args) > 1:
			if o.Redirect != 0 {
				return o, errOneRedirect
			}
			args = args[1:]
			if o.Redirect, err = redirectTracking(c, args[0]); err != nil {
				return o, err
			}
		case commands.EqualFold(word, "prefix") && len(args) > 1:
			args = args[1:]
			o.Prefixes = append(o.Prefixes, string(args[0]))
		case commands.EqualFold(word, "bcast"):
			o.BCast = true
		case commands.EqualFold(word, "optin"):
			o.OptIn = true
		case commands.EqualFold(word, "optout"):
			o.OptOut = true
		case commands.EqualFold(word, "noloop"):
			o.NoLoop = true
		default:
			return o, commands.ErrSyntax
		}
	}
	return o, nil
}

// redirectTracking parses the ID of the redirect target, which must be connected. It may disconnect later.
func redirectTracking(c *ServeCall, arg []byte) (uint64, error) {
	id, err := commands.ParseInteger(arg)
	if err != nil {
		return 0, err
	}
	if id <= 0 || !c.Node.HasClient(uint64(id)) {
		return 0, errNoRedirect
	}
	return uint64(id), nil
}

// checkTracking checks that the options are compatible with each other and with the current status.
func checkTracking(o tracking.Options, now tracking.Status) error {
	switch {
	case !o.BCast && len(o.Prefixes) > 0:
		return errPrefixAlone
	case now.On && now.BCast != o.BCast:
		return errSwitchBCast
	case o.BCast && (o.OptIn || o.OptOut):
		return errBCastOptions
	case o.OptIn && o.OptOut:
		return errOptBoth
	case o.OptIn && now.OptOut, o.OptOut && now.OptIn:
		return errSwitchOpt
	}
	if prefix, other, provided, found := tracking.Overlapping(o.Prefixes, now.Prefixes); found {
		which := "an existing"
		if provided {
			which = "another provided"
		}
		return errors.New("ERR Prefix '" + prefix + "' overlaps with " + which + " prefix '" + other + "'. Prefixes for a single client must not overlap.")
	}
	return nil
}

// CLIENT CACHING YES|NO: whether the keys of the next command are tracked, or those of the
// transaction that begins with it.
// https://redis.io/docs/latest/commands/client-caching/
var clientCaching = Command{
	Name: "caching", Syntax: "CLIENT CACHING <YES | NO>",
	Summary: "Instructs the server whether to track the keys in the next request.",
	Since:   "6.0.0", Group: "connection", Complexity: "O(1)",
	Arguments: []Argument{{Name: "mode", Type: "oneof", Args: []Argument{
		{Name: "yes", Type: "pure-token", Token: "YES"},
		{Name: "no", Type: "pure-token", Token: "NO"},
	}}},
	Arity: 3, Flags: clientFlags, Categories: CatSlow | CatConnection,
	Class: Own, Traits: SetsCaching,
	Serve: func(c *ServeCall) error {
		if err := commands.CheckCaching(c.Args, c.Session.Tracking()); err != nil {
			return err
		}
		c.Session.SetCaching()
		c.Out = wire.AppendSimple(c.Out, "OK")
		return nil
	},
}
