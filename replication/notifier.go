package replication

// notifier defers a reply until Options.Emit has received the request's notifications. Messages are thus sent in log order, and a
// message that a connection caused itself is queued directly after the reply, before the reply is sent. A notifier is used by one
// goroutine. For a request without notifications, the only cost is a nil check.
type notifier struct {
	list    []notes
	replies []byte // the concatenated bytes of all replies in list
}

// notes holds a request's notifications, its deferred reply, or both. Emit is called before the reply is filled.
type notes struct {
	to     Replier // the request's Replier, nil if no client waits for it
	caused any     // the notifications (Request.Caused), or nil if there is only a reply
	upto   int     // the offset in notifier.replies at which the reply ends; it begins where the previous reply ends
	fill   bool    // true if there is a reply to deliver
}

// answer fills a request's reply immediately, or defers it if the request has notifications.
func (n *notifier) answer(r *Request, reply []byte) { n.answerTo(r.To, r.Caused, reply) }

func (n *notifier) answerTo(to Replier, caused any, reply []byte) {
	switch {
	case caused != nil:
		n.add(to, caused)
		if to != nil {
			n.hold(to, reply)
		}
	case to != nil:
		to.Fill(Ran, reply)
	}
}

// add records a request's notifications, without a reply.
func (n *notifier) add(to Replier, caused any) {
	if caused != nil {
		n.list = append(n.list, notes{to: to, caused: caused, upto: len(n.replies)})
	}
}

// hold defers a reply until all earlier notifications have been emitted.
func (n *notifier) hold(to Replier, reply []byte) {
	n.replies = append(n.replies, reply...)
	n.list = append(n.list, notes{to: to, upto: len(n.replies), fill: true})
}

// answerWhole fills the reply of a transaction or a run. begin is the length of list when it began. If its commands have caused
// notifications since then, the reply is deferred until they are emitted.
func (n *notifier) answerWhole(to Replier, begin int, reply []byte) {
	if to == nil {
		return
	}
	if len(n.list) == begin {
		to.Fill(Ran, reply)
	} else {
		n.hold(to, reply)
	}
}

// maxKeptNotifications is the capacity up to which list is kept for the next entry.
const maxKeptNotifications = 4096

// deliver emits the notifications and fills the deferred replies. The caller must hold no lock, and must call Flush if deliver returns
// true.
func (n *notifier) deliver(emit func(to Replier, caused any)) bool {
	if len(n.list) == 0 {
		return false
	}
	at := 0
	for i := range n.list {
		e := &n.list[i]
		emit(e.to, e.caused)
		if e.fill {
			e.to.Fill(Ran, n.replies[at:e.upto])
		}
		at = e.upto
	}
	clear(n.list)
	n.list = n.list[:0]
	if cap(n.list) > maxKeptNotifications {
		n.list = nil
	}
	n.replies = n.replies[:0]
	if cap(n.replies) > maxPooledReply {
		n.replies = nil
	}
	return true
}
