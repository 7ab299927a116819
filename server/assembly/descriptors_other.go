//go:build !unix

package assembly

import "math"

func maxDescriptors() uint64 { return math.MaxUint64 }
