// Package web serves HTTP: metrics for Prometheus, health checks, the console and the API.
//
// Invariants:
//
//  1. HTTP grants no additional permissions. A request may see what its user may see with redis-cli. This is checked on an in-process
//     connection that has the client's address.
//  2. /healthz and /readyz answer every client, even during startup. The details in /readyz are only for clients that may run MILLRACE
//     OVERVIEW, and the status is sent without waiting for them.
//  3. Metrics are collected only on request.
//  4. Unauthenticated clients cannot lock others out: their requests time out, and their connections are evicted for new ones.
//
// The package depends on the server only through the Node interface, and on the console through Console. Imported by server.
package web
