package console

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/clip"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
)

// maxOfMessage is the maximum number of bytes shown of a message.
const maxOfMessage = 2000

// tail streams the messages of a channel, one per line, until the client disconnects. A name with * or ? is a pattern. It works
// without JavaScript.
func (c *Console) tail(w http.ResponseWriter, r *http.Request) {
	req := c.form(w, r)
	if req == nil {
		return
	}
	defer req.conn.Close()
	pattern := r.PostFormValue("pattern")
	if pattern == "" {
		pattern = "*"
	}
	ctx, cancel := context.WithTimeout(r.Context(), runTimeout)
	defer cancel()
	req.conn.Redis.SetTimeout(0)
	defer context.AfterFunc(ctx, func() { _ = req.conn.Close() })() // interrupts the wait for a message
	subscription, err := req.subscribe(ctx, pattern)
	if err != nil {
		c.fail(w, r, err)
		return
	}
	if _, err := subscription.Receive(ctx); err != nil {
		c.fail(w, r, err)
		return
	}
	out := streamText(w)
	fmt.Fprintf(out, "Subscribed to %s at %s\n", display.Text(pattern), req.now().Format(time.TimeOnly+" MST"))
	for remaining := maxPrinted; remaining > 0; {
		message, err := subscription.ReceiveMessage(ctx)
		if err != nil {
			fmt.Fprintln(out, "(stopped)") // the write fails if the client has disconnected
			return
		}
		text, more := message.Payload, ""
		if n := len(text); n > maxOfMessage {
			text, more = clip.Text(text, maxOfMessage), "... ("+display.Bytes(int64(n))+" total)"
		}
		n, err := fmt.Fprintf(out, "%s  %s  %s%s\n", req.now().Format(time.TimeOnly), display.Text(message.Channel), display.Text(text), more)
		if err != nil {
			return
		}
		remaining -= n
	}
	fmt.Fprintf(out, "(stopped: output limit of %s reached)\n", display.Bytes(maxPrinted))
}

// subscribe subscribes to a channel, or to a pattern if the name has * or ?.
func (r *request) subscribe(ctx context.Context, name string) (redisconn.Subscription, error) {
	if !strings.ContainsAny(name, "*?") {
		return r.conn.Redis.Subscribe(ctx, name), nil
	}
	subscription := r.conn.Redis.Subscribe(ctx)
	return subscription, subscription.PSubscribe(ctx, name)
}
