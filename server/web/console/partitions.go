package console

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// reshards reports whether a partition has slots that can be migrated now. A standby takes its partitions from its primary.
func (n *nodes) reshards(l overview.Leader) bool {
	role := n.Archive().Role
	lacksQuorum := slices.ContainsFunc(n.Findings, func(f overview.Finding) bool { return f.Kind == overview.Leaderless })
	return !n.Standalone && !lacksQuorum && (role == "" || role == "leads") && l.Slots != ""
}

// Splits reports whether the page offers to split a partition.
func (n *nodes) Splits(l overview.Leader) bool { return n.maySplit && n.reshards(l) }

// Merges reports whether the page offers to merge a partition, which takes another partition with slots.
func (n *nodes) Merges(l overview.Leader) bool {
	other := func(o overview.Leader) bool { return o.Partition != l.Partition && o.Slots != "" }
	return n.mayMerge && n.reshards(l) && slices.ContainsFunc(n.Leaders, other)
}

func splitPartition(r *request) (string, error) {
	effect := "About half of its data migrates to a new partition."
	if r.PostFormValue("partition") == "0" {
		effect = "All its hash slots migrate to new partitions; partition 0 keeps only the ACL users."
	}
	if r.PostFormValue(yes) == "" {
		warnings, err := r.do("MILLRACE", "CHECKSPLIT", r.PostFormValue("partition")).StringSlice()
		if err != nil {
			warnings = []string{fmt.Sprintf("Recent commands were not checked: %v.", err)}
		}
		effect = strings.Join(append(warnings, effect), " ")
	}
	return reshard(r, "Split", "Splitting", effect)
}

func mergePartition(r *request) (string, error) {
	return reshard(r, "Merge", "Merging", "All its hash slots migrate to the partition with the adjacent slot range.")
}

// reshard runs the MILLRACE subcommand verb on the form's partition, after a confirmation that explains its effect.
func reshard(r *request, verb, doing, effect string) (string, error) {
	partition, err := strconv.ParseUint(r.PostFormValue("partition"), 10, 32)
	if err != nil {
		return "", errors.New("invalid partition number: " + display.Text(r.PostFormValue("partition")).Short())
	}
	button := fmt.Sprintf("%s partition %d", verb, partition)
	q := &question{Text: button + "?", Button: button, Note: effect + " The migration runs in the background, and can be canceled on the Nodes page."}
	if err := q.ask(r); err != nil {
		return "", err
	}
	err = r.do("MILLRACE", strings.ToUpper(verb), partition).Err()
	return fmt.Sprintf("%s partition %d.", doing, partition), err
}
