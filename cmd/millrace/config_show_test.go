package main

import (
	"bytes"
	"strings"
	"testing"
)

func TestConfigOfARunningNode(t *testing.T) {
	addr := startNode(t, "", true)
	for _, row := range []struct {
		args   string
		code   int
		stdout string
		stderr string // a substring of the output
	}{
		{args: "show", stdout: `SETTING     VALUE     SOURCE   OVERRIDES
backup-to   s3://b/m  cluster  /mnt/b (millrace.yaml)
unixsocket  ""        default  -
`},
		{args: "show --output json", stdout: `{
  "settings": [
    {
      "setting": "backup-to",
      "value": "s3://b/m",
      "from": "cluster",
      "instead_of": {
        "value": "/mnt/b",
        "from": "millrace.yaml"
      }
    },
    {
      "setting": "unixsocket",
      "value": "",
      "from": "default",
      "instead_of": null
    }
  ],
  "older_nodes": [
    "b000000000000002"
  ]
}
`},
		{args: "reset backup-to", stdout: "backup-to: reset to its configured value\n"},
		{args: "reset nosuch", code: 1, stderr: ": no setting has this name\n"},
		{args: "reset", code: 64, stderr: "usage: millrace config reset setting"},
	} {
		t.Run(row.args, func(t *testing.T) {
			var stdout, stderr bytes.Buffer
			code := run(strings.Fields("config "+row.args+" --addr "+addr), commandSet{}, &stdout, &stderr)
			if code != row.code || stdout.String() != row.stdout || !strings.Contains(stderr.String(), row.stderr) {
				t.Errorf("exit code %d, got\n%s%s", code, &stdout, &stderr)
			}
		})
	}
}
