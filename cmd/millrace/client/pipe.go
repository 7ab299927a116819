package client

import (
	"context"
	"io"
	"os"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
)

// IsPipe reports whether another process reads out. Node.js and some shells connect it with a socket.
func IsPipe(out io.Writer) bool {
	file, ok := out.(*os.File)
	if !ok {
		return false
	}
	info, err := file.Stat()
	return err == nil && info.Mode()&(os.ModeNamedPipe|os.ModeSocket) != 0
}

// AwaitReader blocks until all that was written to a pipe has been read. It fails like a write if the
// reader ends first. No system call waits for an empty pipe, so it polls.
func AwaitReader(ctx context.Context, out io.Writer) error {
	const shortest, longest = 20 * time.Microsecond, 20 * time.Millisecond
	for pause := shortest; ; pause = min(2*pause, longest) {
		closed := CheckPipe(out) // first, because a reader may take the rest and end
		if isRead(out.(*os.File)) {
			return nil
		}
		if closed != nil {
			return closed
		}
		if !syncx.Sleep(ctx, pause) {
			return ctx.Err()
		}
	}
}
