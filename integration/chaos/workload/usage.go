package workload

import "fmt"

// Usage is the resource usage of a node's process. A test leaves the fields that it cannot measure at zero.
type Usage struct {
	Goroutines, Descriptors int
	Memory                  int64 // bytes in use that are not keys and values
	Sockets                 int   // how many descriptors are sockets; only for the error message
}

// idleBound returns the documented resource limits of a node without clients.
func idleBound(partitions, nodes int) Usage {
	return Usage{Goroutines: 60 + 30*partitions + 25*nodes, Descriptors: 72 + 8*nodes, Memory: 128 << 20}
}

// WithinBounds waits until the resource usage of each node is within the limits for an idle node.
func (cl *Cluster) WithinBounds() error {
	for node := range cl.Nodes {
		if err := cl.Until(func() error { return cl.On(node, func(c Conn) error { return cl.withinBounds(node, c) }) }); err != nil {
			return err
		}
	}
	return nil
}

func (cl *Cluster) withinBounds(node int, c Conn) error {
	r, err := Overview(c)
	if err != nil {
		return err
	}
	uses, err := cl.Usage(node)
	if err != nil {
		return err
	}
	bound := idleBound(len(r.Leaders), cl.Nodes)
	if cl.HTTP {
		bound.Goroutines += 130
	}
	if uses.Goroutines > bound.Goroutines || uses.Descriptors > bound.Descriptors || uses.Memory > bound.Memory {
		_ = do(c, "MEMORY", "PURGE") // a deleted pack file stays open until the next garbage collection
		return fmt.Errorf("it leaks: it uses %+v, and may use %+v", uses, bound)
	}
	return nil
}
