package xq

import (
	"fmt"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/redisconn"
)

// Node is a row of MILLRACE NODES. Its JSON names are those of millrace cluster status.
type Node struct {
	ID          string   `json:"id"`
	State       string   `json:"state"`
	ClusterAddr string   `json:"cluster_addr"`
	ClientAddr  string   `json:"client_addr"`
	Self        bool     `json:"self"`
	Voter       bool     `json:"voter"`
	Leads       []*int64 `json:"leads"`
	Lag         []*int64 `json:"lag"` // by partition; nil if unknown
	Version     string   `json:"version"`
	Level       int      `json:"level"`
	Knows       int      `json:"knows"`
}

// Nodes lists the nodes of the cluster, also the removed ones.
func (c Client) Nodes() ([]Node, error) { return NodesOf(c.Do("MILLRACE", "NODES")) }

// NodesOf decodes a reply of MILLRACE NODES.
func NodesOf(reply *redis.Cmd) (nodes []Node, _ error) {
	rows, err := reply.Slice()
	for _, row := range rows {
		if _, err := redisconn.Value(row).Slice(); err != nil {
			return nil, fmt.Errorf("parse the reply: %w", err)
		}
		f := redisconn.FieldsOf(row)
		nodes = append(nodes, Node{
			ID: f.Text("id"), State: f.Text("state"), Self: f.Int("self") != 0, Voter: f.Int("voter") != 0,
			ClusterAddr: f.Text("cluster-addr"), ClientAddr: f.Text("client-addr"),
			Leads: numbersOf(f.Slice("leads")), Lag: numbersOf(f.Slice("lag")),
			Version: f.Text("version"), Level: int(f.Int("level")), Knows: int(f.Int("knows")),
		})
	}
	return nodes, err
}

func numbersOf(elements []any) []*int64 {
	list := make([]*int64, len(elements))
	for i, element := range elements {
		if n, known := element.(int64); known {
			list[i] = &n
		}
	}
	return list
}
