package main

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/millrace-io/millrace/internal/textfile"
	"github.com/millrace-io/millrace/server/config"
)

// passwordVariable is the environment variable that redis-cli also reads.
const passwordVariable = "REDISCLI_AUTH"

// findPassword determines the user's password, unless --password was given.
func (co *connection) findPassword(cmd *cobra.Command, c *config.Config) error {
	switch {
	case co.passwordFile != "" && cmd.Flags().Changed("password"):
		return usageError{errors.New("--password and --password-file cannot be combined")}
	case co.passwordFile != "":
		password, err := firstLine(co.passwordFile)
		if err != nil {
			return usageError{fmt.Errorf("--password-file: %w", err)}
		}
		co.password = password
	case co.password != "" || cmd.Flags().Changed("password"):
	case co.user == "" || co.user == "default":
		co.password = c.RequirePass
	default:
		co.password = os.Getenv(passwordVariable)
		if in, ok := cmd.InOrStdin().(*os.File); ok && co.password == "" && term.IsTerminal(int(in.Fd())) {
			return co.askPassword(cmd, in)
		}
	}
	return nil
}

func (co *connection) askPassword(cmd *cobra.Command, terminal *os.File) error {
	fmt.Fprintf(cmd.ErrOrStderr(), "Password for %s: ", co.user)
	typed, err := term.ReadPassword(int(terminal.Fd()))
	fmt.Fprintln(cmd.ErrOrStderr()) // the terminal does not echo the newline
	if err != nil {
		return fmt.Errorf("read the password: %w", err)
	}
	co.password = string(typed)
	return nil
}

// firstLine returns the first line of a text file. It keeps spaces, which can be part of a password.
func firstLine(file string) (string, error) {
	text, err := textfile.Read(file)
	line, _, _ := strings.Cut(string(text), "\n")
	return line, err
}
