package api

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/millrace-io/millrace/internal/redisconn"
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
		if err := checkMulti(ctx, conn); err != nil {
			return nil, cmp.Or(ctx.Err(), err)
		}
	}
	duplex := redisconn.NewDuplex(conn) // the node stops reading a large batch until its replies are read
	sending.Go(func() { sendTransactions(duplex, transactions) })
	for _, commands := range transactions {
		result, err := receiveTransaction(duplex, commands)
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
func checkMulti(ctx context.Context, conn *redisconn.Conn) error {
	pipeline := conn.Pipeline()
	pipeline.Do(ctx, "MULTI")
	pipeline.Do(ctx, "EXEC")
	_, err := pipeline.Exec(ctx)
	return err
}

// sendTransactions ignores errors: they close the connection, which the receiver detects.
func sendTransactions(conn *redisconn.Duplex, transactions [][]command) {
	for _, commands := range transactions {
		if needsMulti(commands) {
			commands = slices.Concat([]command{{"MULTI"}}, commands, []command{{"EXEC"}})
		}
		for _, c := range commands {
			_ = conn.WriteCommand(c)
		}
	}
	_ = conn.Flush()
}

// receiveTransaction reads the replies to one transaction. It returns an error only if the connection fails.
func receiveTransaction(conn *redisconn.Duplex, commands []command) (result any, err error) {
	replies := len(commands)
	if needsMulti(commands) {
		replies += 2
	}
	var first redisconn.Error
	for range replies {
		encoded, err := conn.Read()
		if err != nil {
			return nil, err
		}
		result, _ = redisconn.Decode(encoded)
		failed, _ := result.(redisconn.Error)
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
