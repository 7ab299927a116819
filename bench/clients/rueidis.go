//go:build linux

package main

import (
	"context"

	"github.com/redis/rueidis"

	"github.com/millrace-io/millrace/bench/payload"
)

func (w *program) rueidisPipeline(ctx context.Context) (int, error) {
	return w.doMulti(ctx, func(_ rueidis.Client, add, set rueidis.Completed) rueidis.Commands {
		return rueidis.Commands{add, set}
	})
}

func (w *program) rueidisMulti(ctx context.Context) (int, error) {
	return w.doMulti(ctx, func(c rueidis.Client, add, set rueidis.Completed) rueidis.Commands {
		return rueidis.Commands{c.B().Multi().Build(), add, set, c.B().Exec().Build()}
	})
}

// doMulti sends the commands that unit returns with one call of DoMulti.
func (w *program) doMulti(ctx context.Context, unit func(c rueidis.Client, add, set rueidis.Completed) rueidis.Commands) (int, error) {
	client, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{w.Addr}})
	if err != nil {
		return 0, err
	}
	defer client.Close()
	return w.Call(func(_ int, id string) error {
		add := client.B().Xadd().Key("stream").Id("*").FieldValue().FieldValue("f", payload.Small()).Build()
		set := client.B().Hset().Key("hash").FieldValue().FieldValue(id, "done").Build()
		for _, reply := range client.DoMulti(ctx, unit(client, add, set)...) {
			if err := reply.Error(); err != nil {
				return err
			}
		}
		return nil
	})
}
