// Package duration parses the durations that people type, in settings, flags, addresses and forms.
//
// time.ParseDuration lacks days and weeks, and reads 1.500s without regard to the writer's locale.
// Imported by the packages that read such input.
package duration
