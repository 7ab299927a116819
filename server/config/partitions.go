package config

import (
	"errors"
	"strconv"
	"strings"
)

// MaxPartitions is the maximum number of partitions of a new data directory.
const MaxPartitions = 256

// defaultReplicas is the replication factor for replicas=auto.
const defaultReplicas = 3

// defaultMaxVoters is the number of voters for max-voters=auto.
const defaultMaxVoters = 5

// numberOrAuto is the field of the setting partitions.
type numberOrAuto struct {
	number *int
	auto   *bool
}

func (a numberOrAuto) parse(s *Setting, text string) error {
	if strings.EqualFold(text, "auto") {
		*a.number, *a.auto = 1, true
		return nil
	}
	if _, err := strconv.ParseInt(text, 10, 64); err != nil {
		return errors.New("must be a whole number, or auto")
	}
	n, err := s.parseInt(text)
	if err == nil {
		*a.number, *a.auto = int(n), false
	}
	return err
}

func (a numberOrAuto) String() string {
	if *a.auto {
		return "auto"
	}
	return strconv.Itoa(*a.number)
}

// ReplicasIn returns the replication factor, or 0 for all nodes. spreads indicates that the cluster spreads partitions over its nodes
// by default; otherwise auto means all nodes.
func (c *Config) ReplicasIn(spreads bool) int {
	if c.Replicas == "auto" && spreads {
		return defaultReplicas
	}
	n, _ := strconv.Atoi(c.Replicas)
	return n
}

// MaxVotersIn returns how many nodes vote in partition 0 and the meta group, or 0 for all. limits indicates that the cluster limits its
// voters by default; otherwise auto means all nodes.
func (c *Config) MaxVotersIn(limits bool) int {
	if c.MaxVoters == "auto" && limits && c.Replicas != "all" {
		return defaultMaxVoters
	}
	n, _ := strconv.Atoi(c.MaxVoters)
	return n
}
