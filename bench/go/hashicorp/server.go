package main

import (
	"bufio"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"kontiki.test/bench/load"
)

const (
	ioTimeout = 10 * time.Second
	// pipelineMax bounds the requests of one connection that await a reply.
	pipelineMax = 4096
	// cachedEntries is what HashiCorp's own products keep for followers, unless the command says
	// otherwise.
	cachedEntries = 512
)

// streams carries the connections between members over TLS.
type streams struct {
	net.Listener
	tls *tls.Config
}

func (s *streams) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	dialer := &net.Dialer{Timeout: timeout}
	if s.tls == nil {
		return dialer.Dial("tcp", string(address))
	}
	return tls.DialWithDialer(dialer, "tcp", string(address), s.tls)
}

func listen(address string, config *tls.Config) (net.Listener, error) {
	if config == nil {
		return net.Listen("tcp", address)
	}
	return tls.Listen("tcp", address, config)
}

func serve(command load.Command) error {
	config, err := command.TLS()
	if err != nil {
		return err
	}
	var self load.Peer
	members := raft.Configuration{}
	for _, peer := range command.Peers() {
		if peer.ID == command.Text("id") {
			self = peer
		}
		members.Servers = append(members.Servers, raft.Server{
			ID: raft.ServerID(peer.ID), Address: raft.ServerAddress(peer.Address),
		})
	}
	cached, err := command.Int("cachedEntries")
	if err != nil {
		return err
	}
	if cached == 0 {
		cached = cachedEntries
	}
	machine := &machine{}
	node, err := start(self, members, machine, config, command.Text("storage"), cached)
	if err != nil {
		return err
	}
	clients, err := listen(self.ClientAddress, config)
	if err != nil {
		return err
	}
	go accept(clients, node, machine)
	load.Say(load.Event{Event: "ready"})
	// The server exits when its standard input is closed.
	if _, err := io.Copy(io.Discard, os.Stdin); err != nil {
		return err
	}
	return node.Shutdown().Error()
}

func start(
	self load.Peer, members raft.Configuration, machine *machine, config *tls.Config, storage string,
	cached int,
) (*raft.Raft, error) {
	logger := hclog.New(&hclog.LoggerOptions{Level: hclog.Warn, Output: os.Stderr})
	directory := filepath.Join(storage, "wal")
	if err := os.MkdirAll(directory, 0o755); err != nil {
		return nil, err
	}
	store, err := wal.Open(directory, wal.WithLogger(logger))
	if err != nil {
		return nil, err
	}
	listener, err := listen(self.Address, config)
	if err != nil {
		return nil, err
	}
	transport := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: &streams{listener, config}, MaxPool: 3, Timeout: ioTimeout, Logger: logger,
	})
	settings := raft.DefaultConfig()
	settings.LocalID = raft.ServerID(self.ID)
	settings.Logger = logger
	settings.BatchApplyCh = true
	settings.MaxAppendEntries = 256
	// No snapshots during a measurement.
	settings.SnapshotThreshold = 1 << 62
	snapshots := raft.NewInmemSnapshotStore()
	err = raft.BootstrapCluster(settings, store, store, snapshots, transport, members)
	if err != nil {
		return nil, err
	}
	cache, err := raft.NewLogCache(cached, store)
	if err != nil {
		return nil, err
	}
	return raft.NewRaft(settings, machine, cache, store, snapshots, transport)
}

func accept(clients net.Listener, node *raft.Raft, machine *machine) {
	reads := newReads(node)
	for {
		connection, err := clients.Accept()
		if err != nil {
			load.Fail(err)
		}
		go serveConnection(connection, node, machine, reads)
	}
}

// pending is a request in flight; result waits for its reply.
type pending struct {
	result func() ([]byte, error)
}

func serveConnection(connection net.Conn, node *raft.Raft, machine *machine, reads *reads) {
	requests := make(chan pending, pipelineMax)
	go writeReplies(connection, requests)
	defer close(requests)
	in := bufio.NewReaderSize(connection, 1<<16)
	for {
		kind, content, err := readFrame(in)
		if err != nil {
			return
		}
		switch kind {
		case kindWrite:
			future := node.Apply(content, 0)
			requests <- pending{func() ([]byte, error) {
				if err := future.Error(); err != nil {
					return nil, err
				}
				return future.Response().([]byte), nil
			}}
		case kindRead:
			verified := make(chan error, 1)
			reads.requests <- verified
			requests <- pending{func() ([]byte, error) {
				if err := <-verified; err != nil {
					return nil, err
				}
				return machine.state(), nil
			}}
		case kindState:
			requests <- pending{func() ([]byte, error) { return machine.state(), nil }}
		default:
			requests <- pending{func() ([]byte, error) { return nil, errors.New("unknown kind") }}
		}
	}
}

// writeReplies flushes when nothing more is ready, so that replies share packets.
func writeReplies(connection net.Conn, requests <-chan pending) {
	defer connection.Close()
	out := bufio.NewWriterSize(connection, 1<<16)
	for request := range requests {
		content, err := request.result()
		if err == nil {
			err = writeFrame(out, kindOK, content)
		} else {
			err = writeFrame(out, kindError, []byte(err.Error()))
		}
		if err == nil && len(requests) == 0 {
			err = out.Flush()
		}
		if err != nil {
			// The reading side ends with the connection; drain it so that it cannot block.
			connection.Close()
			for range requests {
			}
			return
		}
	}
}
