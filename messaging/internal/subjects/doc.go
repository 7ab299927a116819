// Package subjects compares the subject patterns of NATS.
//
// Imported by messaging/nats and messaging/bridge/systems.
package subjects
