// Package interop runs the suite of messaging/brokertest on other systems, and the bridge between each pair of systems. It is a module
// of its own, so that programs that use messaging do not depend on their servers.
package interop
