// Package online makes online backups, each with the states of all partitions at a consistent cut. Clients read a backup in parts, or
// the node writes it on a schedule. Package backup describes the file format. SYNC gets the same states as a Redis RDB file.
//
// Imported by server/assembly, which runs the schedule. A goroutine that writes a backup ends with its reader.
package online
