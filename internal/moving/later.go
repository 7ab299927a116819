package moving

import (
	"bytes"
	"strconv"
)

// While commands of a Redis are run here, its keys must not expire: a command that prolongs the life of a key may still be on its
// way. A Redis tells its replicas which keys have expired. So all deadlines are later by the time far, until they are settled (settle.go).
const far = 1000 * 365 * 24 * 3600 * 1000 // ms

// later makes the deadline in a command later. Commands about fields of hashes stay as they are.
func later(args [][]byte) {
	switch string(bytes.ToUpper(args[0])) {
	case "PEXPIREAT", "PEXPIRE", "PSETEX":
		add(args, 2, far)
	case "EXPIREAT", "EXPIRE", "SETEX":
		add(args, 2, far/1000)
	case "RESTORE":
		if len(args) > 2 && string(args[2]) != "0" {
			add(args, 2, far)
		}
	case "GETEX", "INCREX":
		laterInOptions(args, 2)
	case "SET":
		laterInOptions(args, 3)
	case "MSETEX":
		if keys, err := strconv.ParseUint(string(args[min(1, len(args)-1)]), 10, 30); err == nil {
			laterInOptions(args, 2+2*int(keys))
		}
	}
}

func laterInOptions(args [][]byte, first int) {
	for i := first; i < len(args)-1; i++ {
		switch string(bytes.ToUpper(args[i])) {
		case "PXAT", "PX":
			add(args, i+1, far)
		case "EXAT", "EX":
			add(args, i+1, far/1000)
		}
	}
}

// add adds to a number in args. It leaves alone what is none: the node refuses it.
func add(args [][]byte, i int, by int64) {
	if i >= len(args) {
		return
	}
	if n, err := strconv.ParseInt(string(args[i]), 10, 64); err == nil {
		args[i] = strconv.AppendInt(nil, n+by, 10)
	}
}
