package golden

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// sent holds the three sections of commands.txt: the commands sent first, those sent to both databases, and those sent last.
type sent struct{ first, both, last []string }

func readSent(t *testing.T, release string) sent {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(release, "commands.txt"))
	if err != nil {
		t.Fatal(err)
	}
	sections := strings.Split(string(text), "\n== ")
	if len(sections) != 4 {
		t.Fatalf("commands.txt has %d sections", len(sections)-1)
	}
	lines := func(section string) []string { return strings.Split(section, "\n")[1:] } // the first line is the section name
	return sent{lines(sections[1]), lines(sections[2]), lines(sections[3])}
}

// send sends lines of commands.txt on a new connection, initially in database db.
func send(t *testing.T, c *redis.Client, db int, lines []string) {
	t.Helper()
	conn := c.Conn()
	defer conn.Close()
	run(t, conn, fmt.Sprint("SELECT ", db))
	var served <-chan error
	for _, line := range lines {
		if waits, ok := strings.CutPrefix(line, "& "); ok {
			served = wait(t, c, db, waits)
			continue
		}
		run(t, conn, line)
		if served != nil {
			if err := <-served; err != nil {
				t.Fatal(err)
			}
			served = nil
		}
	}
}

// wait sends a blocking command from another client. The channel receives the command's error once it is served.
func wait(t *testing.T, c *redis.Client, db int, line string) <-chan error {
	t.Helper()
	conn := c.Conn()
	run(t, conn, fmt.Sprint("SELECT ", db))
	args, served := arguments(split(t, line)), make(chan error, 1)
	go func() {
		defer conn.Close()
		served <- conn.Do(t.Context(), args...).Err()
	}()
	waittest.NoError(t, func() error {
		info, err := c.Info(t.Context(), "clients").Result()
		if err == nil && !strings.Contains(info, "blocked_clients:1\r\n") {
			err = fmt.Errorf("%s does not wait: %s", line, info)
		}
		return err
	})
	return served
}

// run sends one line, as many times as the line specifies.
func run(t *testing.T, conn *redis.Conn, line string) {
	t.Helper()
	if line == "" || line[0] == '#' {
		return
	}
	words := split(t, line)
	times, err := strconv.Atoi(string(words[0]))
	if err == nil {
		words = words[1:]
	} else {
		times = 1
	}
	for i := range times {
		args := arguments(words)
		for j, w := range words {
			if err == nil && bytes.IndexByte(w, '%') >= 0 {
				args[j] = fmt.Sprintf(string(w), i+1)
			}
		}
		if err := conn.Do(t.Context(), args...).Err(); err != nil && !errors.Is(err, redis.Nil) {
			t.Fatalf("%s: %v", line, err)
		}
	}
}

func split(t *testing.T, line string) [][]byte {
	t.Helper()
	words, err := commandstest.SplitArgs(line)
	if err != nil {
		t.Fatal(err)
	}
	return words
}

func arguments(words [][]byte) []any {
	args := make([]any, len(words))
	for i, w := range words {
		args[i] = w
	}
	return args
}
