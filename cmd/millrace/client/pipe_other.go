//go:build !unix

package client

import "io"

// CheckPipe cannot detect a closed pipe on this system.
func CheckPipe(io.Writer) error { return nil }
