package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"kontiki.test/bench/load"
)

// stepTimeout is longer than anything here waits for, such as the end of a lease.
const stepTimeout = time.Minute

// step is one thing to do; see bench/src/etcd/steps.ts.
type step struct {
	ID int `json:"id"`
	operation
	Name       string      `json:"name"`
	TTLMs      int         `json:"ttlMs"`
	Revision   int64       `json:"revision"`
	After      int64       `json:"after"`
	Count      int         `json:"count"`
	Prefix     bool        `json:"prefix"`
	If         []condition `json:"if"`
	Operations []operation `json:"operations"`
	Otherwise  []operation `json:"otherwise"`
}

type operation struct {
	Do       string `json:"do"`
	Key      string `json:"key"`
	Value    string `json:"value"`
	Session  string `json:"session"`
	Limit    int64  `json:"limit"`
	Reverse  bool   `json:"reverse"`
	KeysOnly bool   `json:"keysOnly"`
}

type condition struct {
	Key      string  `json:"key"`
	Relation string  `json:"relation"`
	Value    *string `json:"value"`
	Version  *int64  `json:"version"`
	Revision *int64  `json:"revision"`
	Created  *int64  `json:"created"`
}

type reply struct {
	ID        int      `json:"id"`
	Error     string   `json:"error,omitempty"`
	Revision  int64    `json:"revision,omitempty"`
	Succeeded *bool    `json:"succeeded,omitempty"`
	Results   []result `json:"results,omitempty"`
	Changes   []change `json:"changes,omitempty"`
	Token     int64    `json:"token,omitempty"`
	Value     *string  `json:"value,omitempty"`
}

type result struct {
	Items   []item `json:"items,omitempty"`
	More    bool   `json:"more,omitempty"`
	Deleted *int64 `json:"deleted,omitempty"`
}

type item struct {
	Key      string `json:"key"`
	Value    string `json:"value"`
	Revision int64  `json:"revision"`
	Created  int64  `json:"created"`
	Version  int64  `json:"version"`
	IsLeased bool   `json:"isLeased"`
}

type change struct {
	Kind     string `json:"kind"`
	Key      string `json:"key"`
	Value    string `json:"value,omitempty"`
	Revision int64  `json:"revision"`
}

// session is a client with a lease, and what it holds by it.
type session struct {
	*concurrency.Session
	mutexes   map[string]*concurrency.Mutex
	elections map[string]*concurrency.Election
}

// player executes steps in order. Steps that block run concurrently with later ones.
type player struct {
	client   *clientv3.Client
	sessions map[string]*session
}

// playScript executes each line of standard input as a step, and prints a line in reply.
func playScript(address string) error {
	client, err := clientv3.New(clientv3.Config{
		Endpoints: []string{address}, DialTimeout: connectTimeout,
	})
	if err != nil {
		return err
	}
	if _, err := findLeader([]*clientv3.Client{client}); err != nil {
		return err
	}
	load.Say(load.Event{Event: "ready"})
	player := player{client, map[string]*session{}}
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		var step step
		if err := json.Unmarshal(lines.Bytes(), &step); err != nil {
			return err
		}
		act, err := player.prepare(step)
		if err != nil {
			return err
		}
		go func() {
			limited, cancel := context.WithTimeout(context.Background(), stepTimeout)
			defer cancel()
			reply, err := act(limited)
			reply.ID = step.ID
			if err != nil {
				reply.Error = nameOf(err)
			}
			load.Say(reply)
		}()
	}
	return lines.Err()
}

// nameOf maps an error to the name used for both stores.
func nameOf(err error) string {
	switch {
	case errors.Is(err, rpctypes.ErrEmptyKey), errors.Is(err, rpctypes.ErrDuplicateKey):
		return "refused"
	case errors.Is(err, rpctypes.ErrLeaseNotFound):
		return "the lease is over"
	case errors.Is(err, concurrency.ErrLocked):
		return "somebody has it"
	default:
		return err.Error()
	}
}

type act = func(context.Context) (reply, error)

// prepare looks up what a step names. What it returns may run beside other steps.
func (p *player) prepare(step step) (act, error) {
	switch step.Do {
	case "put", "get", "list", "delete", "deletePrefix":
		operation := p.operation(step.operation)
		return func(ctx context.Context) (reply, error) { return p.single(ctx, operation) }, nil
	case "transaction":
		return p.transaction(step), nil
	case "compareAndSet":
		put := operation{Do: "put", Key: step.Key, Value: step.Value}
		step.If = []condition{{Key: step.Key, Relation: "=", Revision: &step.Revision}}
		step.Operations = []operation{put}
		return p.transaction(step), nil
	case "watch":
		return func(ctx context.Context) (reply, error) { return p.watch(ctx, step) }, nil
	case "open":
		return func(context.Context) (reply, error) { return reply{}, nil }, p.open(step)
	}
	session := p.sessions[step.Session]
	if session == nil {
		return nil, fmt.Errorf("%s: no such step, or session", step.Do)
	}
	return session.prepare(step)
}

func (p *player) open(step step) error {
	opened, err := concurrency.NewSession(p.client, concurrency.WithTTL(step.TTLMs/1000))
	if err != nil {
		return err
	}
	p.sessions[step.Session] = &session{
		opened, map[string]*concurrency.Mutex{}, map[string]*concurrency.Election{},
	}
	return nil
}

func (p *player) operation(operation operation) clientv3.Op {
	var options []clientv3.OpOption
	switch operation.Do {
	case "put":
		if session := p.sessions[operation.Session]; session != nil {
			options = append(options, clientv3.WithLease(session.Lease()))
		}
		return clientv3.OpPut(operation.Key, operation.Value, options...)
	case "delete":
		return clientv3.OpDelete(operation.Key)
	case "deletePrefix":
		return clientv3.OpDelete(operation.Key, clientv3.WithPrefix())
	case "list":
		options = append(options, clientv3.WithPrefix(), clientv3.WithLimit(operation.Limit))
		if operation.Reverse {
			options = append(options, clientv3.WithSort(clientv3.SortByKey, clientv3.SortDescend))
		}
		if operation.KeysOnly {
			options = append(options, clientv3.WithKeysOnly())
		}
	}
	return clientv3.OpGet(operation.Key, options...)
}

func (p *player) single(ctx context.Context, operation clientv3.Op) (reply, error) {
	response, err := p.client.Do(ctx, operation)
	if err != nil {
		return reply{}, err
	}
	switch {
	case response.Put() != nil:
		return reply{Revision: response.Put().Header.Revision, Results: []result{{}}}, nil
	case response.Del() != nil:
		deleted := response.Del()
		results := []result{{Deleted: &deleted.Deleted}}
		return reply{Revision: deleted.Header.Revision, Results: results}, nil
	default:
		found := response.Get()
		return reply{Results: []result{{Items: itemsOf(found.Kvs), More: found.More}}}, nil
	}
}

func (p *player) transaction(step step) act {
	var conditions []clientv3.Cmp
	for _, one := range step.If {
		conditions = append(conditions, one.compare())
	}
	operationsOf := func(all []operation) (operations []clientv3.Op) {
		for _, one := range all {
			operations = append(operations, p.operation(one))
		}
		return operations
	}
	then, otherwise := operationsOf(step.Operations), operationsOf(step.Otherwise)
	return func(ctx context.Context) (reply, error) {
		done, err := p.client.Txn(ctx).If(conditions...).Then(then...).Else(otherwise...).Commit()
		if err != nil {
			return reply{}, err
		}
		reply := reply{Revision: done.Header.Revision, Succeeded: &done.Succeeded}
		for _, one := range done.Responses {
			reply.Results = append(reply.Results, resultOf(one))
		}
		return reply, nil
	}
}

func (c condition) compare() clientv3.Cmp {
	switch {
	case c.Value != nil:
		return clientv3.Compare(clientv3.Value(c.Key), c.Relation, *c.Value)
	case c.Version != nil:
		return clientv3.Compare(clientv3.Version(c.Key), c.Relation, *c.Version)
	case c.Created != nil:
		return clientv3.Compare(clientv3.CreateRevision(c.Key), c.Relation, *c.Created)
	default:
		return clientv3.Compare(clientv3.ModRevision(c.Key), c.Relation, *c.Revision)
	}
}

func resultOf(response *etcdserverpb.ResponseOp) result {
	if found := response.GetResponseRange(); found != nil {
		return result{Items: itemsOf(found.Kvs), More: found.More}
	}
	if deleted := response.GetResponseDeleteRange(); deleted != nil {
		return result{Deleted: &deleted.Deleted}
	}
	return result{}
}

func itemsOf(all []*mvccpb.KeyValue) []item {
	var items []item
	for _, one := range all {
		items = append(items, item{
			Key: string(one.Key), Value: string(one.Value), Revision: one.ModRevision,
			Created: one.CreateRevision, Version: one.Version, IsLeased: one.Lease != 0,
		})
	}
	return items
}

// watch waits until it has seen as many changes as it is asked for.
func (p *player) watch(ctx context.Context, step step) (reply, error) {
	options := []clientv3.OpOption{clientv3.WithRev(step.After + 1)}
	if step.Prefix {
		options = append(options, clientv3.WithPrefix())
	}
	var changes []change
	for response := range p.client.Watch(ctx, step.Key, options...) {
		if err := response.Err(); err != nil {
			return reply{}, err
		}
		for _, event := range response.Events {
			kind := "put"
			if event.Type == mvccpb.Event_DELETE {
				kind = "delete"
			}
			changes = append(changes, change{
				kind, string(event.Kv.Key), string(event.Kv.Value), event.Kv.ModRevision,
			})
		}
		if len(changes) >= step.Count {
			return reply{Changes: changes}, nil
		}
	}
	return reply{Changes: changes}, errors.New("the watch ended")
}

// prepare handles the steps that use a session's lease.
func (s *session) prepare(step step) (act, error) {
	switch step.Do {
	case "close":
		return func(context.Context) (reply, error) { return reply{}, s.Close() }, nil
	case "die":
		return func(context.Context) (reply, error) { s.Orphan(); return reply{}, nil }, nil
	case "lock", "tryLock", "unlock":
		mutex := s.mutexes[step.Name]
		if mutex == nil {
			mutex = concurrency.NewMutex(s.Session, "lock-"+step.Name)
			s.mutexes[step.Name] = mutex
		}
		return useMutex(mutex, step.Do), nil
	case "campaign", "proclaim", "resign", "leader":
		election := s.elections[step.Name]
		if election == nil {
			election = concurrency.NewElection(s.Session, "election-"+step.Name)
			s.elections[step.Name] = election
		}
		return useElection(election, step), nil
	default:
		return nil, fmt.Errorf("%s: no such step", step.Do)
	}
}

func useMutex(mutex *concurrency.Mutex, do string) act {
	return func(ctx context.Context) (reply, error) {
		if do == "unlock" {
			return reply{}, mutex.Unlock(ctx)
		}
		take := mutex.Lock
		if do == "tryLock" {
			take = mutex.TryLock
		}
		if err := take(ctx); err != nil {
			return reply{}, err
		}
		return reply{Token: mutex.Header().Revision}, nil
	}
}

func useElection(election *concurrency.Election, step step) act {
	return func(ctx context.Context) (reply, error) {
		switch step.Do {
		case "campaign":
			if err := election.Campaign(ctx, step.Value); err != nil {
				return reply{}, err
			}
			return reply{Token: election.Rev()}, nil
		case "proclaim":
			return reply{}, election.Proclaim(ctx, step.Value)
		case "resign":
			return reply{}, election.Resign(ctx)
		}
		leader, err := election.Leader(ctx)
		if errors.Is(err, concurrency.ErrElectionNoLeader) {
			return reply{}, nil
		}
		if err != nil {
			return reply{}, err
		}
		value := string(leader.Kvs[0].Value)
		return reply{Value: &value}, nil
	}
}
