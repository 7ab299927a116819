// Package web tests the HTTP and gRPC API, and the console in a browser, against real processes. The
// console's pages are also tested without a browser, in server/web/console.
package web
