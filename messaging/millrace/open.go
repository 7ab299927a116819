package millrace

import "github.com/redis/go-redis/v9"

// Open returns a Broker for the server at url, such as "redis://127.0.0.1:6379". It connects lazily.
func Open(url string) (*Broker, error) {
	o, err := redis.ParseURL(url)
	if err != nil {
		return nil, err
	}
	o.MaxRetries = -1 // package messaging retries, with the same IDs
	o.ContextTimeoutEnabled = true
	return New(redis.NewClient(o)), nil
}
