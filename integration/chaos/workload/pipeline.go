package workload

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/history"
)

// journalTags are hash tags in different partitions, if there are three or more.
var journalTags = []string{"{a}", "{b}", "{c}"}

// pipeliner is a client that sends deep pipelines of transactions, blocking commands, plain commands
// and commands without keys. Its writes add unique tokens to its journals, whose final content shows
// which commands ran, how often, and in which order.
type pipeliner struct {
	*client
	name     string
	journals []*journal
	partner  *session    // a second connection, which follows the cues
	sent     []*pipeline // read only after the client has stopped
}

// journal is a stream that one pipeliner writes, or a topic of which it writes one shard.
type journal struct {
	key   string
	tag   string // a hash tag of the journal's partition
	topic bool
}

// pipeline is a list of commands that is sent at once, and what must be true of their replies.
type pipeline struct {
	name         string
	sentAt       time.Time
	steps        []*step
	transactions []transaction
	writes       []write
	cues         []cue
	checks       []func(stored) error
}

// step is a command and its result. The result of a queued command is its part of EXEC's reply.
type step struct {
	index   int // position in the pipeline
	words   []string
	mayFail bool // an error does not indicate a fault
	outcome history.Outcome
	reply   any
	// answeredAt is when the partner received the reply. It is zero for the steps of a pipeline.
	answeredAt time.Time
}

// transaction is the commands after MULTI, and the EXEC or DISCARD that ends them.
type transaction struct {
	queue []*step
	end   *step
}

// write is an XADD to a journal. It has NOMKSTREAM, so in any other database it returns nil.
type write struct {
	*step
	journal *journal
	token   string
	selects *step // an earlier SELECT of another database, or nil
}

// cue is a list that the pipeline pushes to. The partner waits for that push, and then sends steps
// one at a time.
type cue struct {
	key   string
	pause time.Duration // before the steps
	steps []*step
}

func (w *Workload) newPipeliner(number int) *pipeliner {
	p := &pipeliner{
		client:  &client{w: w, rng: rand.New(rand.NewPCG(w.Seed, uint64(3000+number)))},
		name:    fmt.Sprintf("%spipeliner%d", w.Prefix, number),
		partner: newSession(w.Connect, w.Seed, 4000+number),
	}
	for _, tag := range journalTags {
		p.journals = append(p.journals, &journal{key: tag + p.name, tag: tag})
	}
	if w.Topics {
		p.journals = append(p.journals, &journal{key: p.name + ":topic", topic: true})
	}
	return p
}

// create creates the journal and its consumer group.
func (j *journal) create(c Conn) error {
	if j.topic {
		if err := runLines(c, "XQ.TOPIC "+j.key+" SHARDS 4 KEY k"); err != nil {
			return err
		}
		reply, err := One(c, "XQ.SHARDS", j.key, "v")
		if err != nil {
			return fmt.Errorf("XQ.SHARDS: %w", err)
		}
		shards, _ := reply.([]any)
		if len(shards) != 1 {
			return fmt.Errorf("XQ.SHARDS: %w: %v", errReply, reply)
		}
		j.tag, _ = Pairs(shards[0])["tag"].(string)
	}
	return runLines(c, "XGROUP CREATE "+j.key+" "+Group+" 0 MKSTREAM")
}

// run sends pipelines until the workload stops.
func (c *pipeliner) run() {
	defer c.partner.Close()
	defer c.close()
	for !c.w.isOver() {
		if c.open() {
			c.send(c.draw())
			c.rest()
		}
	}
}

func (c *pipeliner) send(p *pipeline) {
	commands := make([][]string, len(p.steps))
	for i, s := range p.steps {
		commands[i] = s.words
	}
	p.sentAt = time.Now()
	var following sync.WaitGroup
	following.Go(func() { c.follow(p.cues) })
	replies, _ := c.conn.Do(commands...) // without a reply, the outcome stays unknown
	following.Wait()
	p.record(replies)
	c.sent = append(c.sent, p)
	uncertain := slices.ContainsFunc(p.steps, func(s *step) bool { return s.outcome == history.Unknown })
	if uncertain || c.rng.IntN(4) == 0 {
		c.close()
		_ = c.partner.Close()
	}
	if uncertain {
		c.backOff()
	}
}

// follow plays the partner's part. It gives up at the first failure, and the commands that it has
// not fed then time out.
func (c *pipeliner) follow(cues []cue) {
	for _, cue := range cues {
		if reply, err := One(c.partner, "BLPOP", cue.key, "1"); err != nil || reply == nil {
			return
		}
		time.Sleep(cue.pause)
		for _, s := range cue.steps {
			replies, err := c.partner.Do(s.words)
			if err != nil {
				return
			}
			s.record(replies[0])
			s.answeredAt = time.Now()
			if !s.ok() {
				return
			}
		}
	}
}

// record sets the results of the steps from the replies that have arrived.
func (p *pipeline) record(replies []any) {
	for i, reply := range replies {
		p.steps[i].record(reply)
	}
	for _, tx := range p.transactions {
		results, _ := tx.end.reply.([]any)
		for _, s := range tx.queue {
			switch {
			case s.reply != "QUEUED":
			case len(results) > 0:
				s.record(results[0])
				results = results[1:]
			case tx.end.outcome == history.Unknown:
				s.outcome = history.Unknown
			default:
				s.outcome = history.Refused
			}
		}
	}
}

func (s *step) record(reply any) {
	s.reply = reply
	err, failed := reply.(error) // go-redis has its own types for the errors in EXEC's reply
	switch {
	case !failed:
		s.outcome = history.OK
	case strings.HasPrefix(err.Error(), "UNCERTAIN"):
		s.outcome = history.Unknown
	default:
		s.outcome = history.Refused
	}
}

func newStep(format string, args ...any) *step {
	return &step{words: strings.Fields(fmt.Sprintf(format, args...)), outcome: history.Unknown}
}

func (s *step) ok() bool { return s.outcome == history.OK }

// committed reports whether the step is an EXEC that has run its commands.
func (s *step) committed() bool {
	_, is := s.reply.([]any)
	return is
}

func (s *step) String() string {
	return fmt.Sprintf("[%d] %s (%v: %v)", s.index, strings.Join(s.words, " "), s.outcome, s.reply)
}

// tokensOf returns the tokens in a reply. Only tokens begin with #.
func tokensOf(reply any) (tokens []string) {
	switch reply := reply.(type) {
	case string:
		if strings.HasPrefix(reply, "#") {
			return []string{reply}
		}
	case []any:
		for _, element := range reply {
			tokens = append(tokens, tokensOf(element)...)
		}
	}
	return tokens
}
