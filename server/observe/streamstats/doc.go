// Package streamstats computes the statistics of streams, topics and consumer groups. It reads only
// views of the state, so it never blocks a partition, and takes the time as an argument.
//
// Imported by collector.
package streamstats
