package console

import (
	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
)

// channelsPage lists the pub/sub channels that have subscribers.
type channelsPage struct {
	Patterns int    // number of subscribed patterns
	Text     string // filter on channel names
	Found    int
	Channels []channel
}

type channel struct {
	Name        display.Text
	Subscribers int
	Shard       bool // a shard channel (SSUBSCRIBE)
}

// maxChannels is the maximum number of channels of each kind on the page.
const maxChannels = 100

func loadChannels(r *request) (string, any, error) {
	page := &channelsPage{Text: r.URL.Query().Get("text")}
	for _, kind := range []string{"", "SHARD"} {
		names, err := r.do("PUBSUB", kind+"CHANNELS", patternOf(page.Text)).StringSlice()
		if err != nil {
			return "", nil, err
		}
		page.Found += len(names)
		names = names[:min(len(names), maxChannels)]
		subscribers := redis.NewMapStringIntCmd(r.Context(), append([]any{"PUBSUB", kind + "NUMSUB"}, redisconn.Args(names)...)...)
		if err := r.conn.Redis.Process(r.Context(), subscribers); err != nil {
			return "", nil, err
		}
		for _, name := range names {
			n := int(subscribers.Val()[name])
			page.Channels = append(page.Channels, channel{display.Text(name), n, kind != ""})
		}
	}
	var err error
	page.Patterns, err = r.do("PUBSUB", "NUMPAT").Int()
	return "Channels", page, err
}

// publish sends a message to a channel.
func publish(r *request) (string, error) {
	name := r.PostFormValue("channel")
	n, err := r.do("PUBLISH", name, r.PostFormValue("message")).Int()
	return "Published to " + display.Count(n, "subscriber", "subscribers") + " of " + display.Text(name).String() + ".", err
}
