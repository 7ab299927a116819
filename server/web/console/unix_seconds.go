package console

import (
	"regexp"
	"slices"
	"strings"
)

// unixSeconds matches a time or an ID that is between 2001 and 2096 if it is read as seconds, and in 1970 otherwise.
var unixSeconds = regexp.MustCompile(`^\(?([1-3]\d{9})(?:-(?:\d+|\*))?$`)

// timePositions lists the arguments that are an ID or a Unix time in milliseconds, by command.
var timePositions = map[string][]int{
	"XGROUP CREATE": {4}, "XGROUP SETID": {4}, "XADD": {2}, "XSETID": {2}, "XAUTOCLAIM": {5},
	"XRANGE": {2, 3}, "XREVRANGE": {2, 3}, "XQ.RANGE": {2, 3}, "XQ.SCHEDULED": {2, 3}, "XQ.REDRIVE": {4, 5},
	"PEXPIREAT": {2}, "HPEXPIREAT": {2},
	"MILLRACE COUNT": {3, 4}, "MILLRACE HISTORY": {2, 3}, "MILLRACE STREAMHISTORY": {2, 3},
}

// timeOptions names the option that precedes such an argument, by command.
var timeOptions = map[string]string{
	"XQ.SCHEDULE": "AT", "XADD": "MINID", "XTRIM": "MINID", "XCLAIM": "TIME",
	"SET": "PXAT", "GETEX": "PXAT", "MSETEX": "PXAT", "INCREX": "PXAT", "HSETEX": "PXAT", "HGETEX": "PXAT",
}

// secondsWarning returns a warning if a command seems to have Unix seconds in place of milliseconds, or else "".
// The node cannot reject such a command, because any number is a valid ID.
func secondsWarning(args []string) string {
	for _, arg := range timeArguments(args) {
		if m := unixSeconds.FindStringSubmatch(arg); m != nil {
			return "(warning) " + m[1] + " looks like Unix seconds, but is read as milliseconds: a time in 1970. Did you mean " + m[1] + "000?"
		}
	}
	return ""
}

// timeArguments returns the arguments of a command that are IDs or Unix times in milliseconds.
func timeArguments(args []string) (times []string) {
	name := strings.ToUpper(args[0])
	if len(args) > 1 && (name == "XGROUP" || name == "MILLRACE") {
		name += " " + strings.ToUpper(args[1])
	}
	previous := ""
	for i, arg := range args {
		switch {
		case arg == "*": // the fields of an entry follow
			return times
		case arg == "=" || arg == "~":
			continue
		case previous == "STREAMS" && strings.HasPrefix(name, "XREAD"):
			return args[(i+len(args))/2:]
		case slices.Contains(timePositions[name], i), previous != "" && previous == timeOptions[name]:
			times = append(times, arg)
		}
		previous = strings.ToUpper(arg)
	}
	return times
}
