package main

import "github.com/hashicorp/raft"

// reads replies linearizable reads: one round of heartbeats serves all that waited when it began.
type reads struct {
	raft     *raft.Raft
	requests chan chan error
	// term is the last one in which an entry of this leader's own was applied. Before that it may
	// not have applied what its predecessor acknowledged.
	term uint64
}

const readsMax = 4096

func newReads(r *raft.Raft) *reads {
	reads := &reads{raft: r, requests: make(chan chan error, readsMax)}
	go reads.run()
	return reads
}

func (r *reads) run() {
	for first := range r.requests {
		waiting := []chan error{first}
		for more := true; more && len(waiting) < readsMax; {
			select {
			case next := <-r.requests:
				waiting = append(waiting, next)
			default:
				more = false
			}
		}
		err := r.verify()
		for _, one := range waiting {
			one <- err
		}
	}
}

// verify makes sure that this server leads. What it has acknowledged is applied, so that its state
// may be read then.
func (r *reads) verify() error {
	if term := r.raft.CurrentTerm(); term != r.term {
		if err := r.raft.Barrier(0).Error(); err != nil {
			return err
		}
		r.term = term
	}
	return r.raft.VerifyLeader().Error()
}
