// Package backup tests backups, the archive, standby clusters and recovery, with real processes and
// object stores.
package backup
