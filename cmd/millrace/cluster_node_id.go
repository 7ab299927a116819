package main

import (
	"fmt"
	"slices"
	"strings"
)

// withNodeIDs converts the names that other commands print for a node to its ID: the ID with the
// mark of cluster status, or an address.
func withNodeIDs(args []string, status func() (*clusterStatus, error)) ([]string, error) {
	args = slices.Clone(args)
	for i, arg := range args {
		if !strings.Contains(arg, ":") {
			args[i] = strings.TrimSuffix(arg, "*")
			continue
		}
		s, err := status()
		if err != nil {
			return nil, err
		}
		var ids []string
		for _, n := range s.Nodes {
			if n.State != "removed" && (n.ClientAddr == arg || n.ClusterAddr == arg) {
				ids = append(ids, n.ID)
			}
		}
		if len(ids) != 1 { // a replacement can have the address of a lost node
			return nil, fmt.Errorf("%d nodes have the address %s: pass an ID from millrace cluster status", len(ids), arg)
		}
		args[i] = ids[0]
	}
	return args, nil
}
