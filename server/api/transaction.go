package api

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/gomodule/redigo/redis"
)

// transact pipelines transactions. For each it returns the array of its replies, or its first error reply. It uses a dedicated
// connection, because a user who may not run EXEC would leave a shared one inside the transaction.
func (a *API) transact(ctx context.Context, transactions ...[]command) (results []any, err error) {
	conn, err := a.pool.dial(ctx, clientOf(ctx))
	if err != nil {
		return nil, err
	}
	var sending sync.WaitGroup
	defer sending.Wait()
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })() // interrupts the wait for the replies
	if slices.ContainsFunc(transactions, needsMulti) {
		if err := checkMulti(conn); err != nil {
			return nil, cmp.Or(ctx.Err(), err)
		}
	}
	sending.Go(func() { sendTransactions(conn, transactions) })
	for _, commands := range transactions {
		result, err := receiveTransaction(conn, commands)
		if err != nil {
			return nil, cmp.Or(ctx.Err(), errUncertain)
		}
		results = append(results, result)
	}
	return results, nil
}

// needsMulti returns false for a single command. It is atomic anyway, and unlike EXEC does not make the next command wait for its commit.
func needsMulti(commands []command) bool { return len(commands) > 1 }

// checkMulti runs an empty transaction. If MULTI were rejected in a pipeline, the commands after it would run one by one.
func checkMulti(conn redis.Conn) error {
	_ = conn.Send("MULTI") // Do returns the first error
	_, err := conn.Do("EXEC")
	return err
}

// sendTransactions ignores errors: they close the connection, which the receiver detects.
func sendTransactions(conn redis.Conn, transactions [][]command) {
	for _, commands := range transactions {
		if needsMulti(commands) {
			commands = slices.Concat([]command{{name: "MULTI"}}, commands, []command{{name: "EXEC"}})
		}
		for _, c := range commands {
			_ = conn.Send(c.name, c.args...)
		}
	}
	_ = conn.Flush()
}

// receiveTransaction reads the replies to one transaction. It returns an error only if the connection fails.
func receiveTransaction(conn redis.Conn, commands []command) (result any, err error) {
	replies := len(commands)
	if needsMulti(commands) {
		replies += 2
	}
	var first, failed redis.Error
	for range replies {
		result, err = redis.ReceiveWithTimeout(conn, 0)
		if err != nil && !errors.As(err, &failed) {
			return nil, err
		}
		first = cmp.Or(first, failed)
	}
	switch {
	case first != "":
		return first, nil
	case needsMulti(commands):
		return result, nil
	}
	return []any{result}, nil
}
