package main

import (
	"fmt"
	"runtime"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/internal/release"
)

// build describes how the binary was built.
type build struct {
	Version string `json:"version"`
	Commit  string `json:"commit"` // empty if unknown
	Date    string `json:"date"`   // commit date; empty if unknown
	Go      string `json:"go"`
	OS      string `json:"os"`
	Arch    string `json:"arch"`
}

func thisBuild() build {
	return build{Version: release.Version, Commit: release.Commit(), Date: release.CommitDate(), Go: runtime.Version(), OS: runtime.GOOS, Arch: runtime.GOARCH}
}

func newVersion() *cobra.Command {
	cmd := &cobra.Command{Use: "version", Short: "Print the version", Args: noArgs}
	output := addOutput(cmd, cmd.Flags(), build{})
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		b := thisBuild()
		return output.write(cmd.OutOrStdout(), b, b.String())
	}
	return cmd
}

// String returns the output of version and --version.
func (b build) String() string {
	built := ""
	if b.Commit != "" {
		built = "commit " + b.Commit[:min(len(b.Commit), 12)] + " of " + b.Date + ", "
	}
	return fmt.Sprintf("millrace %s (%s%s %s/%s)\n", b.Version, built, b.Go, b.OS, b.Arch)
}
