// Package resp is the server's network layer: the listeners, the request parser, and
// one Session per connection with its reply queue.
//
// A server has any number of listeners. On Linux, epoll event loops read and write the
// connections, with or without TLS. Other platforms use redcon's server, with a
// goroutine per connection. Both use the same Session. Server.Dial opens in-process
// connections.
//
// A Session coordinates parts that own their state: replyQueue, freshSlots, transaction,
// watchSet, subscriptions and clientTracking. A part never calls the session and has no
// lock of its own. A slot does know its session, because the router replies through it.
//
// A pass (Session.run) parses and dispatches a session's buffered requests. A turn
// (Session.turn) recycles the session's completed requests and runs any passes that
// have become possible.
//
// Adjacent writes for one partition share a slot and a request, a run (run.go).
//
// At a command that later ones must wait for, such as EXEC or BLPOP, a pass parses ahead
// (lookahead.go) and submits the following commands as one request, a sequence. A
// transaction that arrives whole is one too. Later commands also wait for one that may
// take several log entries (stepwise.go).
//
// With redcon, the parser only validates a request. A guard then passes it to redcon's
// reader, and redcon's handler dispatches the command that the reader returns. Requests
// above 64 KiB bypass the reader. redcon drives the loop, so redconConn has its own
// passes and turns, made of the same steps.
//
// Invariants:
//
//  1. Every request gets the next slot in its session's reply queue, or joins the run in
//     the newest slot. Any goroutine may fill a slot, once, or divide the run that it was
//     given into slots that follow the run's. Replies are sent in slot order.
//
//  2. Each session has one owner: its event loop, or redcon's goroutine for the
//     connection. Only the owner parses, runs commands, writes to the connection and
//     closes it. With redcon, the owner delegates writing to another goroutine, so that
//     it never blocks on the client. Other goroutines only fill slots, set flags under
//     the session's lock, and notify the owner.
//
//  3. A goroutine that fills slots must call Server.Flush afterwards. One call per batch
//     is enough, and a loop may ignore the filled slots until then. A missed flush
//     delays a reply by at most one tick (125 ms). Slots that Router.ReadNow and
//     Router.Submit fill on the caller's goroutine need no flush.
//
//  4. Arguments alias the session's read buffers or mapped memory, both of which are
//     reclaimed once the slot is filled. Code that retains an argument must copy it. A
//     blocking command gets its own copy of the arguments, and its request is never
//     reused, so Router.Cancel and Router.Unblock may be called for a request that is
//     already answered.
//
//  5. The limits on argument count, bulk length and total request size are checked as
//     headers arrive. Memory grows with the bytes received, never with the length that
//     a header declares alone: a connection's earlier arguments may justify a larger
//     buffer, of at most 1 MiB. A mapped argument (1 MiB or more, on Linux) is unmapped
//     when its slot is recycled, so a later read causes a segmentation fault instead of
//     returning stale bytes.
//
//  6. A throttled session parses nothing. A session is throttled while it is blocked,
//     waits for a barrier, has too many unfinished commands or unsent bytes, or its
//     partition's queue is full. The threshold for unsent bytes is Options.MaxUnsent.
//     It rises to the output limit for a client that keeps sending without reading,
//     because such a client may write all its commands before it reads. When more input
//     arrives, the connection is removed from the read set, so that TCP applies
//     backpressure. If a throttled client closes its connection, the commands that it
//     already sent still run. A blocked command is cancelled immediately, and nothing
//     after it has an effect. The same applies to a client that replies can no longer
//     reach: its commands run, and the replies are discarded.
//
//  7. The session's lock is never held while calling the router or a command.
//
//  8. A push message is sent after the replies that are ready and before any unfilled
//     slot. A message caused by a command on the same connection immediately follows
//     that command's reply, and later messages queue up after it, so each client
//     receives messages in order. A subscription confirmation is written under the
//     registry's lock, like messages, so it is correctly ordered among them. In a
//     transaction the confirmation is part of EXEC's reply, and messages follow that
//     reply. The registry's lock is acquired before a session's lock.
//
//  9. A session with subscriptions or in MONITOR mode uses the pub/sub output limit and
//     has no idle timeout. Its subscriptions end when its connection closes, and a
//     command that runs after that cannot subscribe.
//
//  10. When a tracked key changes, the invalidation follows the reply of the client's
//     last queued command that read tracked keys (tracking.Reader), or is sent
//     immediately if there is none. An invalidation therefore never overtakes a reply
//     with the old value, and precedes the reply to the write that caused it. The
//     tracking table's lock is acquired before a session's lock.
//
//  11. A pause (CLIENT PAUSE) begins between passes, so a pass sees it from its first
//     command or not at all. A paused request is set aside, and no later input is
//     parsed. When the pause ends, the request runs as if it had just arrived.
//
//  12. Monitors receive a command before it goes to the partition, or after the session
//     has served it. All monitors receive the same lines in the same order. The
//     monitors' lock is acquired before a session's lock. Without monitors, the cost per
//     command is one atomic load.
//
//  13. With Options.Redirect, a command on keys that another node leads is rejected
//     before it is run or queued, after the permission checks and before the memory
//     check. EXEC is checked against the keys of all its commands, and fails with the
//     redirection as its error. Keyless commands and in-process clients are never
//     redirected, and a replica does not redirect commands on its own shard channels.
//
//  14. An otherwise idle loop helps the router run the requests that it submitted
//     (Router.Help), which may block on the disk. If that takes too long, another
//     goroutine takes over the loop and all its state.
//
//  15. A TLS handshake runs in its own goroutine. After the handshake, only the owner
//     uses the tls.Conn. The tls.Conn may have buffered requests while its socket is
//     empty, which socket.more reports.
//
//  16. A request in the lookahead has no effect, on the session, the statistics or the
//     monitors, unless a sequence has run it. Only one sequence is in flight, and nothing
//     later is dispatched meanwhile. The requests that it has run are always answered.
//
// The package knows commands only through the command table, and has no access to the
// state: requests for a partition go to the Router. Imported by server, and by sentinel
// for Guard.
package resp
