// Package manual runs the sessions and programs on the pages of the manual. Pages about one feature
// are run by that feature's package.
package manual
