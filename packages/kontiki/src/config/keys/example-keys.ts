import { defineKeys } from '../key-definition.js';
import { int } from '../number-keys.js';
import { bool, list, optionalText, path } from '../text-keys.js';

const PER_PEER = 'one per address';
const THREADS = { min: 1 };

const PROGRAM_KEYS = defineKeys('examples', {
  'raft.server.address.list': list('host:port, separated by commas', 'Example peers n0, n1, ...'),
  'raft.server.priority.list': list(PER_PEER, 'Priorities of the example peers; 0 when not set.'),
  'raft.server.simulated-slowness.list': list(
    PER_PEER,
    'Delay of each example peer before it increments the counter; default unit: seconds.',
  ),
  'raft.server.root.storage.path': path(
    './ratis-examples/target',
    'Storage root of the debug server.',
  ),
  'example.filestore.statemachine.dir': list(
    'paths, separated by commas',
    'Roots of the file store; each server has a directory, named by its id, in them.',
  ),
  'example.filestore.statemachine.write.thread.num': int('1', 'Concurrent writes.', THREADS),
  'example.filestore.statemachine.read.thread.num': int('1', 'Concurrent reads.', THREADS),
  'example.filestore.statemachine.commit.thread.num': int('1', 'Concurrent commits.', THREADS),
  'example.filestore.statemachine.delete.thread.num': int('1', 'Concurrent deletes.', THREADS),
});

const TEST_KEYS = defineKeys('test harness', {
  'MiniRaftCluster.statemachine.class': optionalText(
    'Name of the state machine that a test cluster creates.',
  ),
  'raft.test.simple.state.machine.take.snapshot': bool(
    'false',
    'The simple test state machine takes snapshots by itself.',
  ),
  'org.apache.ratis.server.simulation.SimulatedRequestReply.simulateLatencyMs': int(
    '150',
    'Base latency of the simulated transport; 0 is none.',
    { min: 0 },
  ),
});

/** Settings of the examples and of the test harness. */
export const EXAMPLE_KEYS = { ...PROGRAM_KEYS, ...TEST_KEYS };
