package topics

import (
	"errors"
	"slices"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/routing"
	"github.com/millrace-io/millrace/server/routing/topics/merge"
)

// maxAttempts limits how often a command starts over because its topics are created, deleted or moved meanwhile.
const maxAttempts = 16

var errUnstable = errors.New("TRYAGAIN the topic keeps being created, deleted or moved: retry the command")

// Retry implements resp.Resolver.
func (r *Router) Retry(q *replication.Request, reply []byte) {
	c := r.newCall(q)
	if q.Exec == nil && topic.ParseNote(q.Note).ID != 0 {
		c.args = slices.Clone(c.args)
		c.args[1] = topic.NameOf(c.args[1]) // routeTopics has replaced the name
	}
	if first, ok := q.Plan.(*call); ok {
		c.args, c.deadline = first.args, first.deadline
	} else if q.Until != nil {
		c.deadline = *q.Until
	}
	reason := newFailure(replication.NotRun, reply)
	r.retried.Store(q, c)
	r.start(c, func(c *call) (merge.Value, error) {
		defer r.retried.Delete(q)
		return retry(c, reason)
	})
}

// retry resolves the keys of a call and runs it, until it no longer returns.
func retry(c *call, reason *failure) (merge.Value, error) {
	awaitFollowers(c)
	began := time.Now()
	for attempt := 0; attempt < maxAttempts; attempt++ {
		if deleted, ok := commands.DeletedBesideTopics(reason.reply); ok {
			return deleteTopics(c, deleted)
		}
		if h := c.router.handlers[c.cmd]; h != nil && h.deletes && len(c.args) == 2 { // even if its creation cannot be finished
			if reply, err := deleteTopics(c, 0); err != nil || reply.Int() > 0 {
				return reply, err
			}
		}
		c.predates = reason.cause == topicCreated
		known, err := resolve(c, namesOf(c), reason.cause == shardMissing)
		if err != nil {
			return nil, err
		}
		reply, err := runResolved(c, known)
		if err == nil {
			return reply, nil
		}
		reason = failureOf(err)
		if !commands.IsUnresolved(reason.reply) {
			return nil, err
		}
		if time.Since(began) > time.Second || reason == errMoved { // a blocked read can see any number of changes
			began, attempt = time.Now(), 0
		}
	}
	return nil, errUnstable
}

// namesOf returns the keys of a command or a transaction.
func namesOf(c *call) (names []name) {
	for _, q := range append([]*replication.Request{c.original()}, c.q.Exec...) {
		if q.Exec != nil {
			continue
		}
		for _, k := range routing.KeysOf(q) {
			names = append(names, name{q.DB, string(q.Args[k.Index])})
		}
	}
	return names
}

// resolve reads the definitions of keys, and returns a catalog that is up to date for them. It finishes creations and deletions. With
// repair, it also creates the shards that are missing.
func resolve(c *call, names []name, repair bool) (*catalogVersion, error) {
	configs, err := lookUp(c, names...)
	if err != nil {
		return nil, err
	}
	specs := map[name]*topic.Spec{}
	for i, config := range configs {
		if _, done := specs[names[i]]; done {
			continue
		}
		if config != nil && (repair || !config.Usable()) {
			config, err = reconcile(c, names[i], repair)
			if err != nil {
				return nil, err
			}
		}
		specs[names[i]] = nil
		if config != nil {
			specs[names[i]] = &config.Spec
			c.router.Notify()
		}
	}
	return c.router.catalog.update(specs), nil
}

func runResolved(c *call, known *catalogVersion) (merge.Value, error) {
	if c.cmd == nil {
		return runExec(c, known)
	}
	c.topics = known.topicsOf(c.original(), nil)
	h := c.router.handlers[c.cmd]
	if h == nil || c.topics == nil && !h.always {
		return runUnchanged(c)
	}
	s, err := h.plan(c)
	switch {
	case err != nil:
		return nil, err
	case s != nil:
		return c.gather(s)
	}
	return h.run(c)
}

// runUnchanged runs the client's command on the keys that it names.
func runUnchanged(c *call) (merge.Value, error) {
	if c.cmd.Check != nil {
		if err := c.cmd.Check(c.args); err != nil {
			return nil, err
		}
	}
	return c.gather(only(unchanged(c)))
}

// unchanged returns the client's own command as a part. If it has no handler, the partition decides whether it may see a topic's name.
func unchanged(c *call) *part {
	p := c.part(c.cmd, nil, c.args)
	if c.topics != nil && c.router.handlers[c.cmd] == nil {
		p.req.Note = topic.Note{}.Encode()
	}
	return p.asWhole()
}
