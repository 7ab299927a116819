package main

import (
	"bufio"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
)

// canAsk reports whether a person can answer a question.
func canAsk(cmd *cobra.Command) bool {
	in, _ := cmd.InOrStdin().(*os.File)
	return in != nil && isTerminal(in) && isTerminal(cmd.ErrOrStderr())
}

// declines asks a question, and reports whether the answer is anything but yes. Without a terminal it returns false, so that scripts continue.
func declines(cmd *cobra.Command, question string) bool {
	if !canAsk(cmd) {
		return false
	}
	fmt.Fprint(cmd.ErrOrStderr(), question+" [y/N] ")
	answer, _ := bufio.NewReader(cmd.InOrStdin()).ReadString('\n') // the end of the input means no
	answer = strings.ToLower(strings.TrimSpace(answer))
	return answer != "y" && answer != "yes"
}
