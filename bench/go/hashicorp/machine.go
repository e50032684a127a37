package main

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"sync"

	"github.com/hashicorp/raft"
)

// machine counts the values written and adds up their checksums, as the other systems' do.
type machine struct {
	mutex    sync.Mutex
	writes   uint64
	checksum uint32
}

// ApplyBatch applies values, and replies to each with its number.
func (m *machine) ApplyBatch(logs []*raft.Log) []any {
	replies := make([]any, len(logs))
	m.mutex.Lock()
	defer m.mutex.Unlock()
	for i, log := range logs {
		if log.Type == raft.LogCommand {
			m.writes++
			m.checksum += crc32.ChecksumIEEE(log.Data)
			replies[i] = binary.BigEndian.AppendUint64(nil, m.writes)
		}
	}
	return replies
}

func (m *machine) Apply(log *raft.Log) any {
	return m.ApplyBatch([]*raft.Log{log})[0]
}

// state is the number of values and the sum of their checksums.
func (m *machine) state() []byte {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, m.writes), m.checksum)
}

func (m *machine) Snapshot() (raft.FSMSnapshot, error) {
	return nil, errors.New("runs are too short for snapshots")
}

func (m *machine) Restore(io.ReadCloser) error {
	return errors.New("runs are too short for snapshots")
}
