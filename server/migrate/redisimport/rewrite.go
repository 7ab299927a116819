package redisimport

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/internal/state/idmp"
)

// rewrite returns equivalent commands that an ordinary client may run. Redis propagates some forms that it accepts only from its
// master or its AOF.
func rewrite(c command) []command {
	switch c.name {
	case "XADD", "XTRIM":
		return rewriteStream(c)
	case "BITFIELD":
		return []command{rewriteBitField(c)}
	case "DECRBY": // Redis 6.2 negates the lowest number with an overflow; later versions reject it
		if n, _ := c.number(2); n == math.MinInt64 {
			return []command{c.as("INCRBY", c.args[1:]...)}
		}
	case "FUNCTION":
		// Each master of a cluster sends its own copy of a library.
		switch sub := c.word(1); {
		case sub == "LOAD" && len(c.args) == 3:
			return []command{c.as(c.name, c.args[1], []byte("REPLACE"), c.args[2])}
		case sub == "RESTORE" && (len(c.args) == 3 || c.word(3) == "APPEND"):
			return []command{c.as(c.name, c.args[1], c.args[2], []byte("REPLACE"))}
		}
	}
	return []command{c}
}

// rewriteStream drops the LIMIT that Redis leaves after an exact threshold. It turns the IDMP option, which a client can't combine
// with an explicit ID, into XIDMPRECORD.
func rewriteStream(c command) []command {
	if len(c.args) < 3 {
		return []command{c}
	}
	kept := slices.Clone(c.args[1:2])
	var producer [][]byte // the arguments of IDMP or IDMPAUTO
	exact := true
	i := 2
	for n := optionLength(c, i); n > 0; n = optionLength(c, i) {
		switch option := c.word(i); {
		case option == "IDMP" || option == "IDMPAUTO":
			producer = c.args[i+1 : i+n]
		case option == "LIMIT" && exact:
		default:
			exact = exact && c.word(i+1) != "~"
			kept = append(kept, c.args[i:i+n]...)
		}
		i += n
	}
	plain := c.as(c.name, append(kept, c.args[i:]...)...)
	switch {
	case producer == nil || i == len(c.args):
		return []command{plain}
	case string(c.args[i]) == "*": // Redis replaces the ID unless the entry was a duplicate
		return nil
	case len(producer) == 1:
		digest := idmp.Digest(c.args[i+1:])
		producer = [][]byte{producer[0], digest[:]}
	}
	return []command{plain, c.as("XIDMPRECORD", c.args[1], producer[0], producer[1], c.args[i])}
}

// optionLength returns the number of arguments in the XADD or XTRIM option at index i, or 0 if there is no option there.
func optionLength(c command, i int) (n int) {
	switch c.word(i) {
	case "NOMKSTREAM", "KEEPREF", "DELREF", "ACKED":
		n = 1
	case "LIMIT", "IDMPAUTO":
		n = 2
	case "IDMP":
		n = 3
	case "MAXLEN", "MINID":
		n = 2
		if operator := c.word(i + 1); operator == "=" || operator == "~" {
			n = 3
		}
	}
	if i+n > len(c.args) {
		return 0
	}
	return n
}

// rewriteBitField reproduces an integer overflow in Redis and Valkey. With OVERFLOW SAT, a SET of a signed field to a value near the
// lowest int64 stores the field's maximum, not its minimum.
func rewriteBitField(c command) command {
	args, saturates := slices.Clone(c.args), false
	for i := 2; i < len(args); i++ {
		switch c.word(i) {
		case "OVERFLOW":
			saturates = c.word(i+1) == "SAT"
		case "SET":
			digits, signed := strings.CutPrefix(c.word(i+1), "I")
			width, _ := strconv.Atoi(digits)
			value, _ := c.number(i + 3)
			if saturates && signed && width > 0 && width < 64 && value < math.MinInt64+1<<(width-1) {
				args[i+3] = strconv.AppendInt(nil, math.MaxInt64, 10)
			}
		}
	}
	return c.as(c.name, args[1:]...)
}
