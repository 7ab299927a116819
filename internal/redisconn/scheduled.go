package redisconn

import "github.com/redis/go-redis/v9"

// ListScheduled returns the rows of XQ.SCHEDULED with WITHCRON. do sends that command with the given
// arguments. Nodes before version 0.5.0 lack the option; their rows get an empty rule and zone.
func ListScheduled(do func(args ...any) ([]any, error), args ...any) ([]any, error) {
	rows, err := do(append(args[:len(args):len(args)], "WITHCRON")...)
	if !redis.HasErrorPrefix(err, "syntax error") {
		return rows, err
	}
	rows, err = do(args...)
	for i, row := range rows {
		elements, _ := row.([]any)
		rows[i] = append(elements, "", "")
	}
	return rows, err
}
