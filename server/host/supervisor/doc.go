// Package supervisor notifies the service manager of the node's state: starting, ready, alive and stopping. It uses systemd's protocol
// for services of Type=notify, and does nothing if there is no service manager. It also lets a node preview an in-place restart.
//
// Imported by cmd/millrace, server/assembly and server/cluster/membership.
package supervisor
