package node

import (
	"flag"
	"fmt"
	"os"
)

// LoopsFlag defines the flag -loops. The function that it returns must be called once the flags are
// parsed, and before a node is started. It sets GOMAXPROCS for child processes, because older releases have
// no setting for the number of loops.
func LoopsFlag(byDefault int) (apply func(seed uint64)) {
	loops := flag.Int("loops", byDefault, "event loops of each node, up to 8; 0: as for this machine; -1: chosen by the seed")
	return func(seed uint64) {
		if *loops < 0 {
			*loops = 1 << (seed % 4)
		}
		if *loops == 0 {
			return
		}
		if err := os.Setenv("GOMAXPROCS", fmt.Sprint(2**loops)); err != nil {
			panic(err)
		}
	}
}
