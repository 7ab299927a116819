package standalone

import (
	"context"
	"fmt"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
)

// A failed XADD does not cost the first blocked reader its position in the queue, even when it is pipelined with a successful XADD.
func TestFailedXaddKeepsTheLine(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	c := p.Client()
	ctx := t.Context()
	if err := c.XGroupCreateMkStream(ctx, "s", "g", "$").Err(); err != nil {
		t.Fatal(err)
	}
	c.XAdd(ctx, &redis.XAddArgs{Stream: "s", ID: "5-5", Values: []string{"f", "v"}})
	c.XGroupSetID(ctx, "s", "g", "$")
	for _, bad := range []string{"ID too small", "trims itself", "NOMKSTREAM elsewhere"} {
		t.Run(bad, func(t *testing.T) {
			var got []chan string
			for i, name := range []string{"ann", "bob", "cid"} {
				got = append(got, waitFor(ctx, p, name))
				p.AwaitBlocked(c, i+1)
			}
			pipe := c.Pipeline()
			for range 2 {
				switch bad {
				case "ID too small":
					pipe.XAdd(ctx, &redis.XAddArgs{Stream: "s", ID: "1-1", Values: []string{"f", "v"}})
				case "trims itself":
					pipe.Do(ctx, "XADD", "s", "MAXLEN", "0", "*", "f", "v")
				default:
					pipe.XAdd(ctx, &redis.XAddArgs{Stream: "none", NoMkStream: true, Values: []string{"f", "v"}})
				}
			}
			pipe.XAdd(ctx, &redis.XAddArgs{Stream: "s", Values: []string{"for", "ann"}})
			pipe.Exec(ctx) // some of the commands must fail
			if reply := <-got[0]; reply != "ann" {
				t.Errorf("ann got %q", reply)
			}
			p.AwaitBlocked(c, 2)
			for i, name := range []string{"bob", "cid"} {
				c.XAdd(ctx, &redis.XAddArgs{Stream: "s", Values: []string{"for", name}})
				if reply := <-got[i+1]; reply != name {
					t.Errorf("%s got %q", name, reply)
				}
			}
		})
	}
}

// waitFor starts a worker that blocks on stream s. The channel receives the value of the entry that the worker gets.
func waitFor(ctx context.Context, p *node.Server, name string) chan string {
	c := p.Client()
	got := make(chan string, 1)
	go func() {
		s, err := c.XReadGroup(ctx, &redis.XReadGroupArgs{Group: "g", Consumer: name, Streams: []string{"s", ">"}, Count: 1, Block: 0}).Result()
		if err != nil || len(s) != 1 || len(s[0].Messages) != 1 {
			got <- fmt.Sprint(s, err)
			return
		}
		got <- fmt.Sprint(s[0].Messages[0].Values["for"])
	}()
	return got
}
