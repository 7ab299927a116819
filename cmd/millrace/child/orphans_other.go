//go:build !linux

package child

import "context"

// ReapOrphans is needed only in Linux containers.
func ReapOrphans(context.Context) {}
