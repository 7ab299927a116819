// Package backuptest provides the key pair with which tests encrypt backups and archives.
//
// Imported by tests only. It imports nothing of the module.
package backuptest
