package routes

import (
	"maps"

	"github.com/millrace-io/millrace/messaging"
)

// headerNull stands for Kafka's null value, which deletes a key, in expressions and in systems that
// have only empty values.
const headerNull = "Millrace-Null"

func isNull(m *messaging.Message) bool {
	_, has := m.Headers[headerNull]
	return has
}

// markNull returns a copy of a message from Kafka, which has headerNull only if its value is null.
func markNull(m messaging.Message) *messaging.Message {
	if m.Value != nil {
		m.Headers = withoutNull(m.Headers)
		return &m
	}
	headers := map[string]string{}
	maps.Copy(headers, m.Headers)
	headers[headerNull] = "1"
	m.Headers = headers
	return &m
}

// restoreNull prepares a message for Kafka. A value that an expression has given it stays.
func restoreNull(m messaging.Message) messaging.Message {
	switch {
	case len(m.Value) > 0:
	case isNull(&m):
		m.Value = nil
	default:
		m.Value = []byte{}
	}
	m.Headers = withoutNull(m.Headers)
	return m
}

// withoutNull does not modify headers, which belong to a delivery that may be retried.
func withoutNull(headers map[string]string) map[string]string {
	if _, has := headers[headerNull]; has {
		headers = maps.Clone(headers)
		delete(headers, headerNull)
	}
	return headers
}
