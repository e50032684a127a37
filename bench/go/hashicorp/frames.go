package main

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
)

// A frame is its length without these four bytes, a kind, and what follows. Replies come in the
// order of the requests, so that frames need no numbers.
const (
	kindWrite byte = 'w'
	kindRead  byte = 'r'
	// kindState asks one server for what it holds, without asking the others.
	kindState byte = 's'
	kindOK    byte = 'k'
	kindError byte = 'e'
)

const frameMaxBytes = 64 << 20

func readFrame(in *bufio.Reader) (byte, []byte, error) {
	var head [5]byte
	if _, err := io.ReadFull(in, head[:]); err != nil {
		return 0, nil, err
	}
	length := binary.LittleEndian.Uint32(head[:4])
	if length < 1 || length > frameMaxBytes {
		return 0, nil, fmt.Errorf("a frame of %d bytes", length)
	}
	content := make([]byte, length-1)
	_, err := io.ReadFull(in, content)
	return head[4], content, err
}

func writeFrame(out *bufio.Writer, kind byte, content []byte) error {
	var head [5]byte
	binary.LittleEndian.PutUint32(head[:4], uint32(len(content)+1))
	head[4] = kind
	if _, err := out.Write(head[:]); err != nil {
		return err
	}
	_, err := out.Write(content)
	return err
}
