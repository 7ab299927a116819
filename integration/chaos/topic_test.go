package chaos

import (
	"flag"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/workload"
)

var withTopics = flag.Bool("topics", false, "also use a topic in each round")

// startTopic starts the clients of a topic, if r.topics is set. stop waits until they have read everything.
func (r *round) startTopic(c workload.Conn) (stop func() error, err error) {
	if !r.topics {
		return func() error { return nil }, nil
	}
	r.topic = &workload.Topic{Seed: r.seed, Key: r.name + ":topic", AckWait: time.Second, Jumps: r.jumps, Connect: r.connect}
	if err := r.topic.Create(c); err != nil {
		return nil, err
	}
	r.topic.Start()
	return func() error {
		defer r.topic.Stop()
		return r.drain(r.topic.Drain)
	}, nil
}

// checkTopic returns the violations of the round's topic, if it has one.
func (r *round) checkTopic() []string {
	if r.topic == nil {
		return nil
	}
	c := r.cluster.connect(0)
	defer c.Close()
	if err := r.topic.Check(c); err != nil {
		return []string{err.Error()}
	}
	r.t.Logf("-seed %d: %v", r.seed, r.topic)
	return nil
}
