// Package migrate tests the import from Redis and the export, with real Redis servers.
package migrate
