package console

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// clientsPage is the data of the Clients page. It lists the cluster's clients, grouped by name and user into programs, or the clients
// of one program. It also lists the commands that use the most time on this node.
type clientsPage struct {
	pageURL
	InAll    int    // clients of all nodes
	Text     string // filter on the lines of CLIENT LIST
	Nodes    []overview.Clients
	Programs []program
	Clients  []client // clients of the chosen program, or those that match Text
	Chosen   *program
	Found    int
	By       string
	Columns  []column
	Commands []commandStat
	Slow     []slow
	NoSlow   bool // the user may not read the slow log
	MayEnd   bool
	Now      time.Time
}

// client is a parsed line of CLIENT LIST.
type client struct {
	ID, Database               string
	Node                       int // index in the list of nodes
	Name, Address, User, Last  display.Text
	State                      string
	Age, Idle                  float64 // in seconds
	Memory, Commands, In, Sent int64
}

// maxClients is the maximum number of clients on the page.
const maxClients = 500

func loadClients(r *request) (string, any, error) {
	q := r.URL.Query()
	page := &clientsPage{pageURL: pageURL{r.URL}, Now: r.now(), Text: q.Get("text"), By: q.Get("by")}
	if err := r.xq().Report(&page.Nodes, "CLIENTS"); err != nil {
		return "", nil, err
	}
	if clientOrders[page.By] == nil {
		page.By = "commands"
	}
	page.Columns = columnsBy(page.By, []column{
		{By: "client", Name: "Client"}, {By: "user", Name: "User"}, {By: "age", Name: "Age", Class: "n"}, {By: "idle", Name: "Idle", Class: "n"},
		{By: "last", Name: "Last command"}, {By: "commands", Name: "Commands", Class: "n"}, {By: "traffic", Name: "Traffic", Class: "n"}, {By: "memory", Name: "Memory", Class: "n"},
	})
	page.MayEnd = r.may("CLIENT", "KILL", "ID", 1)
	if q.Has("program") {
		page.Chosen = &program{Name: display.Text(q.Get("program")), User: display.Text(q.Get("user"))}
	}
	page.selectClients()
	if page.Chosen != nil || page.Text != "" {
		return "Clients", page, nil
	}
	var err error
	page.Commands, err = r.commandStats()
	if err != nil && !isNoPerm(err) {
		return "", nil, err
	}
	page.Slow, err = r.slowest()
	page.NoSlow = isNoPerm(err)
	if page.NoSlow {
		err = nil
	}
	return "Clients", page, err
}

// selectClients fills the page from the client lists of the nodes.
func (p *clientsPage) selectClients() {
	var all []client
	for i, n := range p.Nodes {
		for line := range strings.Lines(string(n.List)) {
			c := readClient(line)
			c.Node = i
			all = append(all, c)
			if p.matches(&c, line) {
				p.Clients = append(p.Clients, c)
			}
		}
	}
	p.Programs = programsOf(all, len(p.Nodes))
	p.InAll, p.Found = len(all), len(p.Clients)
	slices.SortStableFunc(p.Clients, clientOrders[p.By])
	p.Clients = p.Clients[:min(p.Found, maxClients)]
}

func (p *clientsPage) matches(c *client, line string) bool {
	if p.Chosen != nil && (c.Name != p.Chosen.Name || c.User != p.Chosen.User) {
		return false
	}
	return (p.Chosen != nil || p.Text != "") && strings.Contains(strings.ToLower(line), strings.ToLower(p.Text))
}

// Traffic returns the bytes that the client has sent and received.
func (c *client) Traffic() int64 { return c.In + c.Sent }

// clientOrders holds the sort order of each column, with the most likely cause of trouble first.
var clientOrders = map[string]func(a, b client) int{
	"client":   func(a, b client) int { return cmp.Compare(a.Name+a.Address, b.Name+b.Address) },
	"user":     func(a, b client) int { return cmp.Compare(a.User, b.User) },
	"last":     func(a, b client) int { return cmp.Compare(a.Last, b.Last) },
	"age":      func(a, b client) int { return cmp.Compare(b.Age, a.Age) },
	"idle":     func(a, b client) int { return cmp.Compare(a.Idle, b.Idle) },
	"memory":   func(a, b client) int { return cmp.Compare(b.Memory, a.Memory) },
	"commands": func(a, b client) int { return cmp.Compare(b.Commands, a.Commands) },
	"traffic":  func(a, b client) int { return cmp.Compare(b.In+b.Sent, a.In+a.Sent) },
}

func readClient(line string) client {
	has := make(map[string]string)
	for fact := range strings.FieldsSeq(line) {
		name, value, _ := strings.Cut(fact, "=")
		has[name] = value
	}
	number := func(name string) int64 {
		n, _ := strconv.ParseInt(has[name], 10, 64)
		return n
	}
	return client{
		ID: has["id"], Database: has["db"], Name: display.Text(has["name"]), Address: display.Text(has["addr"]), User: display.Text(has["user"]),
		Last: display.Text(strings.ToUpper(strings.ReplaceAll(strings.TrimPrefix(has["cmd"], "NULL"), "|", " "))), State: clientState(has),
		Age: float64(number("age")), Idle: float64(number("idle")), Memory: number("tot-mem"), Commands: number("tot-cmds"),
		In: number("tot-net-in"), Sent: number("tot-net-out"),
	}
}

// blockedState is the state shown for a client with a blocked command.
const blockedState = "blocked"

// clientState returns the long-lived state of a client, such as a subscription, or "".
func clientState(has map[string]string) string {
	flags := has["flags"]
	channels := 0
	for _, kind := range []string{"sub", "psub", "ssub"} {
		n, _ := strconv.Atoi(has[kind])
		channels += n
	}
	switch {
	case strings.Contains(flags, "b"):
		return blockedState
	case strings.Contains(flags, "O"):
		return "monitoring"
	case channels > 0:
		return display.Count(channels, "subscription", "subscriptions")
	case strings.Contains(flags, "x"):
		return "in a transaction"
	}
	return ""
}

// killClient closes a client's connection.
func killClient(r *request) (string, error) {
	id, address := r.PostFormValue("id"), r.PostFormValue("addr")
	if err := r.confirm(fmt.Sprintf("Disconnect client %s?", display.Text(address)), "Disconnect client"); err != nil {
		return "", err
	}
	ended, err := r.do("CLIENT", "KILL", "ID", id).Int()
	if err != nil {
		return "", err
	}
	if ended == 0 {
		return fmt.Sprintf("Client %s was already disconnected.", display.Text(address)), nil
	}
	return fmt.Sprintf("Disconnected client %s.", display.Text(address)), nil
}
