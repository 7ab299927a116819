package console

import (
	"fmt"
	"strconv"
	"strings"
)

// prompt is the session state that the terminal prompt shows: the database, and whether a transaction is open.
type prompt struct {
	db    int
	multi bool
	was   int // the database before MULTI, which DISCARD restores
}

func (p prompt) String() string {
	if p.multi {
		return fmt.Sprintf("db%d(TX)>", p.db)
	}
	return fmt.Sprintf("db%d>", p.db)
}

// parsePrompt parses the result of String. Any other text yields the prompt of a new connection.
func parsePrompt(text string) (p prompt) {
	number, multi := strings.CutSuffix(strings.TrimSuffix(strings.TrimPrefix(text, "db"), ">"), "(TX)")
	db, err := strconv.Atoi(number)
	if err != nil || db < 0 {
		return prompt{}
	}
	return prompt{db: db, multi: multi}
}

// after updates the prompt after a command. kind is the type of its reply.
func (p *prompt) after(args []string, kind byte) {
	switch name := strings.ToUpper(args[0]); {
	case p.multi && (name == "DISCARD" || name == "EXEC" && kind != '*'):
		p.multi, p.db = false, p.was
	case kind == '-':
	case name == "MULTI":
		p.multi, p.was = true, p.db
	case name == "EXEC":
		p.multi = false
	case name == "RESET":
		*p = prompt{}
	case name == "SELECT" && len(args) == 2:
		p.db, _ = strconv.Atoi(args[1]) // the node accepted it as a number
	}
}
