/**
 * Kontiki's client in a comparison. Like the Java and Go clients it is a separate process, which is
 * set up by its argument and executes the commands on its standard input.
 */
import { randomFillSync } from 'node:crypto';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { RaftClient, RaftException, type RaftGroup, RaftPeerRole, RaftProperties } from 'kontiki';
import { closedLoop } from '../load.js';
import { decodeEchoState, type EchoState } from '../machines/echo.js';
import { checksumOfValue, encodeLargeValue } from '../machines/large-value.js';
import { type CommandLine, numberOf, parseCommandLine, textOf } from './command-line.js';
import { emit, groupsOf, settingsOf, tlsOf } from './kontiki-setup.js';

const LARGE_BYTES = 64 * 1024;
const LARGE_VALUES = 16;
const ELECTION_TIMEOUT_MS = 120_000;
const TRANSFER_TIMEOUT_MS = 5_000;
const CHECK_TIMEOUT_MS = 60_000;
const POLL_MS = 50;

/** A group, and the writes that it has acknowledged. */
interface Target {
  readonly group: RaftGroup;
  readonly client: RaftClient;
  writes: number;
  checksum: number;
}

async function connect(setup: CommandLine, group: RaftGroup): Promise<Target> {
  const leaderId = textOf(setup, 'leader');
  const properties = RaftProperties.from(settingsOf(setup));
  const create = () =>
    RaftClient.create({ leaderId, group, properties, tls: { default: tlsOf(setup) } });
  // The load gets a fresh client: one that saw a leader change may send reads to a follower.
  await using admin = create();
  await makeLeader(admin, leaderId);
  return { group, client: create(), writes: 0, checksum: 0 };
}

async function makeLeader(client: RaftClient, id: string): Promise<void> {
  const deadlineMs = performance.now() + ELECTION_TIMEOUT_MS;
  for (;;) {
    try {
      const { role } = await client.groupManagement(id).info();
      if (role.role === RaftPeerRole.LEADER) return;
      await client.admin().transferLeadership(id, TRANSFER_TIMEOUT_MS);
    } catch (error) {
      // There may be no leader yet that could transfer its leadership.
      if (!(error instanceof RaftException)) throw error;
      await sleep(POLL_MS);
    }
    if (performance.now() > deadlineMs) throw new Error(`${id} did not become the leader`);
  }
}

/** Makes the values to write. Large ones are generated once and reused. */
function valueMaker(sizeBytes: number): (number: number) => Uint8Array {
  if (sizeBytes < LARGE_BYTES) {
    return (number) => {
      const value = Buffer.allocUnsafe(sizeBytes).fill(number & 0xff);
      value[0] = 0;
      value.writeUInt32BE(number >>> 0, 4);
      return value;
    };
  }
  const values = Array.from({ length: LARGE_VALUES }, () =>
    encodeLargeValue(randomFillSync(new Uint8Array(sizeBytes))),
  );
  return (number) => values[number % LARGE_VALUES] ?? new Uint8Array(0);
}

type Request = (target: Target, number: number) => Promise<unknown>;

function requestOf(kind: string, sizeBytes: number): Request {
  if (kind === 'read') return ({ client }) => client.async().sendReadOnly('');
  if (kind !== 'write') throw new Error(`unknown kind of request: ${kind}`);
  const valueFor = valueMaker(sizeBytes);
  return async (target, number) => {
    const value = valueFor(number);
    await target.client.async().send(value);
    target.writes++;
    target.checksum = (target.checksum + checksumOfValue(value)) >>> 0;
  };
}

async function run(command: CommandLine, targets: readonly Target[]): Promise<void> {
  const request = requestOf(textOf(command, 'kind'), numberOf(command, 'sizeBytes'));
  const { count, seconds, latencyMs } = await closedLoop({
    inFlight: numberOf(command, 'inFlight') * targets.length,
    warmupSeconds: numberOf(command, 'warmupMs') / 1_000,
    seconds: numberOf(command, 'measureMs') / 1_000,
    send: (number, slot) => request(targets[slot % targets.length] as Target, number),
    onPhase: (phase) => emit(phase),
    onProgress: ({ perSecond }) => emit('progress', { perSecond }),
  });
  emit('result', { count, seconds, p50: latencyMs.percentile(0.5) });
}

async function write(command: CommandLine, target: Target): Promise<void> {
  const request = requestOf('write', numberOf(command, 'sizeBytes'));
  let left = numberOf(command, 'count');
  const writer = async (): Promise<void> => {
    while (left > 0) await request(target, --left);
  };
  await Promise.all(Array.from({ length: numberOf(command, 'inFlight') }, writer));
  emit('written');
}

/** The exception if the server is not ready, as after a restart. */
async function stateOf(client: RaftClient, id: string): Promise<EchoState | RaftException> {
  try {
    return decodeEchoState((await client.io().sendStaleRead('', 0, id)).message);
  } catch (error) {
    if (error instanceof RaftException) return error;
    throw error;
  }
}

/** Rejects unless every server ends up with exactly the acknowledged writes. */
async function check(targets: readonly Target[]): Promise<void> {
  const deadlineMs = performance.now() + CHECK_TIMEOUT_MS;
  for (const { group, client, writes, checksum } of targets) {
    for (const { id } of group.peers) {
      for (;;) {
        const state = await stateOf(client, id);
        const isRefused = state instanceof RaftException;
        if (!isRefused && state.writes === writes && state.checksum === checksum) break;
        if (performance.now() > deadlineMs) {
          if (isRefused) throw state;
          throw new Error(`${id} differs from what was written (${state.writes} of ${writes})`);
        }
        await sleep(POLL_MS);
      }
    }
  }
  emit('checked');
}

const setup = parseCommandLine(process.argv[2] ?? '');
const targets = await Promise.all(groupsOf(setup).map((group) => connect(setup, group)));
emit('ready');
for await (const line of createInterface({ input: process.stdin })) {
  const command = parseCommandLine(line);
  if (command.name === 'run') await run(command, targets);
  else if (command.name === 'write') await write(command, targets[0] as Target);
  else if (command.name === 'check') await check(targets);
  else throw new Error(`unknown command: ${command.name}`);
}
process.exit(0);
