package main

import (
	"bufio"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"kontiki.test/bench/load"
)

type result struct {
	content []byte
	err     error
}

type request struct {
	kind    byte
	content []byte
	reply   chan result
}

// client sends requests over one connection without waiting for replies.
type client struct {
	connection net.Conn
	requests   chan request
	sent       chan request
	failed     chan struct{}
	once       sync.Once
	cause      error
}

func dial(address string, config *tls.Config) (*client, error) {
	var connection net.Conn
	var err error
	if config == nil {
		connection, err = net.Dial("tcp", address)
	} else {
		connection, err = tls.Dial("tcp", address, config)
	}
	if err != nil {
		return nil, err
	}
	c := &client{
		connection: connection, failed: make(chan struct{}),
		requests: make(chan request, pipelineMax), sent: make(chan request, pipelineMax),
	}
	go c.write()
	go c.read()
	return c, nil
}

func (c *client) fail(err error) {
	c.once.Do(func() {
		c.cause = err
		close(c.failed)
		c.connection.Close()
	})
}

func (c *client) write() {
	out := bufio.NewWriterSize(c.connection, 1<<16)
	for {
		select {
		case <-c.failed:
			return
		case next := <-c.requests:
			c.sent <- next
			err := writeFrame(out, next.kind, next.content)
			if err == nil && len(c.requests) == 0 {
				err = out.Flush()
			}
			if err != nil {
				c.fail(err)
				return
			}
		}
	}
}

func (c *client) read() {
	in := bufio.NewReaderSize(c.connection, 1<<16)
	for {
		kind, content, err := readFrame(in)
		if err != nil {
			c.fail(err)
			return
		}
		next := <-c.sent
		if kind == kindOK {
			next.reply <- result{content: content}
		} else {
			next.reply <- result{err: errors.New(string(content))}
		}
	}
}

func (c *client) call(kind byte, content []byte) ([]byte, error) {
	reply := make(chan result, 1)
	c.requests <- request{kind, content, reply}
	select {
	case got := <-reply:
		return got.content, got.err
	case <-c.failed:
		return nil, c.cause
	}
}

const (
	leaderTimeout = 30 * time.Second
	retryPause    = 50 * time.Millisecond
)

// findLeader asks every member to read, until one can.
func findLeader(clients []*client) (*client, error) {
	for start := time.Now(); time.Since(start) < leaderTimeout; time.Sleep(retryPause) {
		for _, client := range clients {
			if _, err := client.call(kindRead, nil); err == nil {
				return client, nil
			}
		}
	}
	return nil, errors.New("nobody leads")
}

func runLoad(command load.Command) error {
	config, err := command.TLS()
	if err != nil {
		return err
	}
	var clients []*client
	for _, peer := range command.Peers() {
		one, err := dial(peer.ClientAddress, config)
		if err != nil {
			return err
		}
		clients = append(clients, one)
	}
	leader, err := findLeader(clients)
	if err != nil {
		return err
	}
	kinds := map[string]byte{"write": kindWrite, "read": kindRead}
	return load.Serve(load.System{
		Request: func(kind string, value []byte) error {
			code, known := kinds[kind]
			if !known {
				return fmt.Errorf("%s is not measured here", kind)
			}
			if kind == "read" {
				value = nil
			}
			_, err := leader.call(code, value)
			return err
		},
		States: func() ([]load.State, error) { return states(clients) },
	})
}

func states(clients []*client) ([]load.State, error) {
	var all []load.State
	for _, client := range clients {
		content, err := client.call(kindState, nil)
		if err != nil {
			return nil, err
		}
		all = append(all, load.State{
			Writes: binary.BigEndian.Uint64(content), Checksum: binary.BigEndian.Uint32(content[8:]),
		})
	}
	return all, nil
}
