//go:build linux

package main

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/bench/payload"
)

// form is an encoded command with placeholders, which are as long as their replacements.
type form []byte

var (
	numberMark = strings.Repeat("#", 12)
	valueMark  = strings.Repeat("?", payload.SmallBytes)
)

// formOf encodes a command in which KEY stands for the job's key, VALUE for a small value, and # for a
// number of 12 digits.
func (j *job) formOf(command string) form {
	return load.Command(strings.Fields(strings.NewReplacer("KEYS", "KEYS", "KEY", j.key, "VALUE", valueMark, "#", numberMark).Replace(command))...)
}

// command returns the command with a number and new values.
func (f form) command(number int) []byte {
	b := bytes.ReplaceAll(f, []byte(numberMark), fmt.Appendf(nil, "%012d", number))
	for at := bytes.Index(b, []byte(valueMark)); at >= 0; at = bytes.Index(b, []byte(valueMark)) {
		copy(b[at:], payload.Small())
	}
	return b
}

// fillBy runs a form n times, with the numbers from 0.
func (j *job) fillBy(command string, n int) error {
	c, err := load.Dial(j.addr)
	if err != nil {
		return err
	}
	defer c.Close()

	return c.Pipeline(n, 512, j.formOf(command).command)
}
