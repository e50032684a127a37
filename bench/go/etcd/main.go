// Command etcd is an etcd server, built from its module, and the client that loads it.
//
//	etcd serve FLAGS       the server, with etcd's own flags
//	etcd COMMAND           the client
//	etcd script ADDRESS    executes steps from standard input, and prints the replies
package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdmain"
	"kontiki.test/bench/load"
)

const (
	connectTimeout = 10 * time.Second
	leaderTimeout  = 30 * time.Second
	refusedPause   = 100 * time.Millisecond
	prefix         = "value/"
)

func main() {
	if len(os.Args) > 1 && os.Args[1] == "serve" {
		etcdmain.Main(append([]string{os.Args[0]}, os.Args[2:]...))
		return
	}
	if len(os.Args) == 3 && os.Args[1] == "script" {
		if err := playScript(os.Args[2]); err != nil {
			load.Fail(err)
		}
		return
	}
	if len(os.Args) != 2 {
		load.Fail(errors.New("one argument is needed: a command"))
	}
	command, err := load.ParseCommand(os.Args[1])
	if err == nil {
		err = run(command)
	}
	if err != nil {
		load.Fail(err)
	}
}

func connect(command load.Command, endpoints ...string) (*clientv3.Client, error) {
	config, err := command.TLS()
	if err != nil {
		return nil, err
	}
	return clientv3.New(clientv3.Config{
		Endpoints: endpoints, TLS: config, DialTimeout: connectTimeout,
	})
}

func run(command load.Command) error {
	var all []*clientv3.Client
	for _, peer := range command.Peers() {
		client, err := connect(command, peer.ClientAddress)
		if err != nil {
			return err
		}
		all = append(all, client)
	}
	leader, err := findLeader(all)
	if err != nil {
		return err
	}
	return load.Serve(load.System{
		Request: func(kind string, value []byte) error {
			switch kind {
			case "write":
				key := fmt.Sprintf("%s%016x%016x", prefix, rand.Uint64(), rand.Uint64())
				return put(leader, key, string(value))
			case "read":
				_, err := leader.Get(context.Background(), fmt.Sprintf("%s%016x", prefix, rand.Uint64()))
				return err
			default:
				return fmt.Errorf("%s is not measured here", kind)
			}
		},
		States: func() ([]load.State, error) { return states(all) },
	})
}

// put retries while the server rejects writes because it is too far behind.
func put(client *clientv3.Client, key, value string) error {
	for ; ; time.Sleep(refusedPause) {
		_, err := client.Put(context.Background(), key, value)
		if !errors.Is(err, rpctypes.ErrTooManyRequests) {
			return err
		}
	}
}

// findLeader returns the client of the server that leads: the others would pass requests on to it.
func findLeader(clients []*clientv3.Client) (*clientv3.Client, error) {
	for start := time.Now(); time.Since(start) < leaderTimeout; time.Sleep(100 * time.Millisecond) {
		for _, client := range clients {
			limited, cancel := context.WithTimeout(context.Background(), time.Second)
			status, err := client.Status(limited, client.Endpoints()[0])
			cancel()
			if err == nil && status.Leader != 0 && status.Leader == status.Header.MemberId {
				return client, nil
			}
		}
	}
	return nil, errors.New("no leader was elected")
}

func states(clients []*clientv3.Client) ([]load.State, error) {
	var all []load.State
	for _, client := range clients {
		reply, err := client.Get(context.Background(), prefix,
			clientv3.WithPrefix(), clientv3.WithCountOnly(), clientv3.WithSerializable())
		if err != nil {
			return nil, err
		}
		all = append(all, load.State{Writes: uint64(reply.Count)})
	}
	return all, nil
}
