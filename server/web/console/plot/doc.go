// Package plot draws time series as SVG for the console.
//
// Invariants:
//
//  1. A plot shows what was measured: the axis starts at zero and ends above the highest value, downsampling loses no peak, and
//     missing data is a gap, never an interpolated line and never zero.
//  2. A plot contains no script, style or color of its own. It uses the classes of the console's CSS.
//  3. Annotation texts are always escaped.
//  4. The output is deterministic. The current time is an argument, and its location is the time zone of all labels.
//
// The package does no I/O and reads no clock. Imported by server/web/console.
package plot
