package messaging

import (
	"maps"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/internal/clip"
)

// The headers of a dead letter. The dead letters that the Millrace server creates use the same names.
const (
	headerDeadTopic    = "dead-stream"
	headerDeadGroup    = "dead-group"
	headerDeadID       = "dead-id"
	headerDeadAttempts = "dead-deliveries"
	headerDeadTime     = "dead-delivered"
	headerDeadReason   = "dead-reason"
	headerDeadError    = "dead-error"
	// headerRedrive names the group to which a dead letter is redriven. Other groups acknowledge the message without processing it.
	headerRedrive = "redrive-to"
)

// maxCause limits the size of the error text in a dead letter. A stack trace can be long.
const maxCause = 4 << 10

// Letter returns the dead letter for a message, for providers whose system does not create dead letters itself. Its ID is derived from
// the message and the group, so publishing it twice adds only one dead letter.
func Letter(d *Delivery, s Subscription, cause error) Message {
	m := d.Message
	m.Headers = maps.Clone(m.Headers)
	if m.Headers == nil {
		m.Headers = map[string]string{}
	}
	reason := "deliveries"
	if Classify(cause) == Hopeless {
		reason = "fatal"
	}
	text := cause.Error()
	for name, value := range map[string]string{
		headerDeadTopic: m.Topic, headerDeadGroup: s.Group, headerDeadID: m.ID, headerDeadAttempts: strconv.Itoa(m.Attempt),
		headerDeadTime: strconv.FormatInt(time.Now().UnixMilli(), 10), headerDeadReason: reason, headerDeadError: clip.Text(text, maxCause),
	} {
		m.Headers[name] = value
	}
	m.ID += "." + s.Group
	m.DedupKey = m.Origin
	m.Topic = s.Letters(d.Topic)
	m.Time = time.Now() // retention by age must not count the age of the message
	return m
}

// Letters returns the dead-letter topic for a topic.
func (s *Subscription) Letters(topic string) string {
	if s.DeadLetter != "" {
		return s.DeadLetter
	}
	return topic + deadSuffix
}

// deadSuffix is the suffix of the default dead-letter topic.
const deadSuffix = ".dead"
