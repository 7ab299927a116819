package node

import (
	"math/rand/v2"
)

// OneOf picks a random choice.
func OneOf[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }
