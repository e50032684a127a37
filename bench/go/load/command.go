// Package load holds what the Go programs of the benchmark share: the commands that control them,
// and the closed loop that generates load.
package load

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"strconv"
	"strings"
	"sync"
)

// Command is a line of standard input, or the argument of a program: number, name and key=value
// arguments, separated by tabs; values are URL-encoded.
type Command struct {
	Name      string
	arguments map[string]string
}

// ParseCommand reads a line.
func ParseCommand(line string) (Command, error) {
	parts := strings.Split(strings.TrimRight(line, "\r\n"), "\t")
	if len(parts) < 2 {
		return Command{}, fmt.Errorf("%q is not a command", line)
	}
	command := Command{Name: parts[1], arguments: map[string]string{}}
	for _, part := range parts[2:] {
		key, encoded, _ := strings.Cut(part, "=")
		value, err := url.QueryUnescape(encoded)
		if err != nil {
			return Command{}, fmt.Errorf("%s: %w", key, err)
		}
		command.arguments[key] = value
	}
	return command, nil
}

// Text is an argument, or "" when it is absent.
func (c Command) Text(key string) string { return c.arguments[key] }

// Int is an argument that is a whole number; 0 when it is absent.
func (c Command) Int(key string) (int, error) {
	text, found := c.arguments[key]
	if !found {
		return 0, nil
	}
	value, err := strconv.Atoi(text)
	if err != nil {
		return 0, fmt.Errorf("%s: %w", key, err)
	}
	return value, nil
}

// Peer is a member: its name and where it listens.
type Peer struct {
	ID            string
	Address       string
	ClientAddress string
}

// Peers reads "id|address|clientAddress", separated by commas.
func (c Command) Peers() []Peer {
	var peers []Peer
	for _, one := range strings.Split(c.Text("peers"), ",") {
		parts := append(strings.Split(one, "|"), "", "")
		peers = append(peers, Peer{ID: parts[0], Address: parts[1], ClientAddress: parts[2]})
	}
	return peers
}

var output sync.Mutex

// Say prints an event as a line of JSON.
func Say(event any) {
	line, err := json.Marshal(event)
	if err != nil {
		Fail(err)
	}
	output.Lock()
	defer output.Unlock()
	fmt.Println(string(line))
}

// Event is an event without figures.
type Event struct {
	Event   string `json:"event"`
	Message string `json:"message,omitempty"`
}

// Fail ends the program.
func Fail(err error) {
	fmt.Fprintln(os.Stderr, err)
	os.Exit(1)
}
