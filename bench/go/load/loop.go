package load

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Request sends one request of a kind (write or read), and waits for the reply.
type Request func(kind string, value []byte) error

// State is what a server holds.
type State struct {
	Writes uint64
	// Checksum is the sum of the values' CRC-32, or 0 if the system does not report it.
	Checksum uint32
}

// System is the cluster under load.
type System struct {
	Request Request
	// States asks every server for its local state.
	States func() ([]State, error)
}

// Result is what a run measured; latencies in milliseconds.
type Result struct {
	Event   string  `json:"event"`
	Count   int     `json:"count"`
	Seconds float64 `json:"seconds"`
	P50     float64 `json:"p50"`
	P99     float64 `json:"p99"`
	P999    float64 `json:"p999"`
	Max     float64 `json:"max"`
}

type run struct {
	kind                string
	inFlight, sizeBytes int
	warmup, measured    time.Duration
}

func parseRun(command Command) (run, error) {
	parsed := run{kind: command.Text("kind")}
	numbers := map[string]int{}
	for _, key := range []string{
		"inFlight", "sizeBytes", "warmupMs", "measureMs",
	} {
		value, err := command.Int(key)
		if err != nil {
			return parsed, err
		}
		numbers[key] = value
	}
	parsed.inFlight = numbers["inFlight"]
	parsed.sizeBytes = numbers["sizeBytes"]
	parsed.warmup = time.Duration(numbers["warmupMs"]) * time.Millisecond
	parsed.measured = time.Duration(numbers["measureMs"]) * time.Millisecond
	if parsed.inFlight < 1 || parsed.sizeBytes < 8 {
		return parsed, errors.New("a run needs inFlight >= 1 and sizeBytes >= 8")
	}
	return parsed, nil
}

// Serve executes the commands on standard input (run, check) until it is closed.
func Serve(system System) error {
	Say(Event{Event: "ready"})
	written := written{}
	in := bufio.NewReader(os.Stdin)
	for {
		line, err := in.ReadString('\n')
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		command, err := ParseCommand(line)
		if err != nil {
			return err
		}
		switch command.Name {
		case "run":
			err = written.run(command, system.Request)
		case "check":
			err = written.check(system.States)
		default:
			err = errors.New("no such command")
		}
		if err != nil {
			return fmt.Errorf("%s: %w", command.Name, err)
		}
	}
}

// written is what was acknowledged.
type written struct {
	writes   atomic.Uint64
	checksum atomic.Uint32
}

func (w *written) run(command Command, request Request) error {
	run, err := parseRun(command)
	if err != nil {
		return err
	}
	var replied atomic.Int64
	stop := reportProgress(&replied)
	result, err := run.closedLoop(func(kind string, value []byte) error {
		defer replied.Add(1)
		if err := request(kind, value); err != nil || kind != "write" {
			return err
		}
		w.writes.Add(1)
		w.checksum.Add(crc32.ChecksumIEEE(value))
		return nil
	})
	stop()
	if err != nil {
		return err
	}
	Say(result)
	return nil
}

// progress is what a run prints once a second.
type progress struct {
	Event     string  `json:"event"`
	PerSecond float64 `json:"perSecond"`
}

// reportProgress prints the rate of replies every second, until stop is called.
func reportProgress(replied *atomic.Int64) (stop func()) {
	done := make(chan struct{})
	go func() {
		for before, since := int64(0), time.Now(); ; {
			select {
			case <-done:
				return
			case now := <-time.After(time.Second):
				count := replied.Load()
				Say(progress{"progress", float64(count-before) / now.Sub(since).Seconds()})
				before, since = count, now
			}
		}
	}()
	return func() { close(done) }
}

const (
	agreeTimeout = 30 * time.Second
	pollInterval = 50 * time.Millisecond
)

// check fails unless every server comes to hold what was acknowledged, and nothing else.
func (w *written) check(states func() ([]State, error)) error {
	wanted := State{w.writes.Load(), w.checksum.Load()}
	for start := time.Now(); ; time.Sleep(pollInterval) {
		all, err := states()
		if err != nil {
			return err
		}
		differs := slices.ContainsFunc(all, func(state State) bool {
			return state.Writes != wanted.Writes ||
				(state.Checksum != 0 && state.Checksum != wanted.Checksum)
		})
		if !differs {
			Say(Event{Event: "checked"})
			return nil
		}
		if time.Since(start) > agreeTimeout {
			return fmt.Errorf("the servers hold %v instead of %v", all, wanted)
		}
	}
}

// window is the time that is measured, in nanoseconds since the loop began; 0 while it warms up.
type window struct {
	once       sync.Once
	begin, end atomic.Int64
	closed     chan struct{}
}

func (w *window) open(start time.Time, measured time.Duration) {
	w.once.Do(func() {
		Say(Event{Event: "measure"})
		now := time.Since(start)
		w.end.Store(int64(now + measured))
		w.begin.Store(int64(now))
		time.AfterFunc(measured, func() {
			Say(Event{Event: "drain"})
			close(w.closed)
		})
	})
}

// closedLoop keeps a number of requests in flight: each reply is followed by the next at once.
func (r run) closedLoop(request Request) (Result, error) {
	window := window{closed: make(chan struct{})}
	start := time.Now()
	latencies := make([][]float64, r.inFlight)
	failures := make(chan error, r.inFlight)
	var lanes sync.WaitGroup
	for lane := range latencies {
		lanes.Add(1)
		go func() {
			defer lanes.Done()
			value := make([]byte, r.sizeBytes)
			for i := range value {
				value[i] = byte(rand.Uint32())
			}
			for {
				binary.LittleEndian.PutUint64(value, rand.Uint64())
				sent := time.Since(start)
				if window.begin.Load() != 0 && int64(sent) >= window.end.Load() {
					return
				}
				if err := request(r.kind, value); err != nil {
					failures <- err
					return
				}
				done := time.Since(start)
				if begin := window.begin.Load(); begin == 0 {
					if done >= r.warmup {
						window.open(start, r.measured)
					}
				} else if int64(done) >= begin && int64(done) < window.end.Load() {
					latencies[lane] = append(latencies[lane], float64(done-sent)/1e6)
				}
			}
		}()
	}
	lanes.Wait()
	select {
	case err := <-failures:
		return Result{}, err
	default:
	}
	<-window.closed
	return summarize(slices.Concat(latencies...), r.measured.Seconds())
}

func summarize(latencies []float64, seconds float64) (Result, error) {
	if len(latencies) == 0 {
		return Result{}, errors.New("no request completed during the measurement")
	}
	slices.Sort(latencies)
	at := func(share float64) float64 {
		return latencies[min(len(latencies)-1, int(share*float64(len(latencies))))]
	}
	return Result{
		Event: "result", Count: len(latencies), Seconds: seconds,
		P50: at(0.5), P99: at(0.99), P999: at(0.999), Max: latencies[len(latencies)-1],
	}, nil
}
