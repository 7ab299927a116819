// Package logging creates the loggers of the node and the bridge, so that both write their records in the same formats.
//
// It is separate from server/config so that the bridge does not link the node's settings and viper.
package logging
