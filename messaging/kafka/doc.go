// Package kafka makes Kafka a broker for package messaging.
//
// Kafka stores one offset for each group and partition, not which messages are done. So this package commits up to the oldest
// message that is not done, and all later ones come again when the member dies. For the same reason every message that fails
// for good must be able to become a dead letter, so a group creates the topic for them if there is none.
//
// Records of aborted transactions are skipped, unless Open is given another kgo.FetchIsolationLevel.
//
// It imports messaging.
package kafka
