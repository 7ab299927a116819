// Package telemetry adds spans and metrics to messages, following OpenTelemetry's semantic conventions for messaging. The program's
// SDK determines where they are exported.
//
// It imports messaging and marks.
package telemetry
