//go:build !unix

package main

import "errors"

func reexec(string) error {
	return errors.New("in-place restart is not supported on this operating system: start the node manually")
}

func startPath() string { return "" }
