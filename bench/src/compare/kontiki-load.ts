/**
 * The client of a comparison for Kontiki's own servers, a process of its own as those of the
 * rivals. It is set up by its argument, and does what the lines of its standard input say.
 */
import { randomFillSync } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  createGroup,
  createPeer,
  RaftClient,
  RaftException,
  RaftGroupId,
  RaftPeerRole,
  RaftProperties,
} from 'kontiki';
import { closedLoop, type LoadProgress } from '../load.js';
import { decodeEchoState } from '../machines/echo.js';
import { checksumOfValue, encodeLargeValue } from '../machines/large-value.js';
import { openLoop } from '../open-loop.js';
import { type CommandLine, numberOf, parseCommandLine, textOf } from './command-line.js';

const LARGE_BYTES = 64 * 1024;
const LARGE_VALUES = 16;
const ELECT_MS = 180_000;
const TRANSFER_MS = 5_000;
const AGREE_MS = 60_000;
const ASK_AGAIN_MS = 50;

/** A group and what it has acknowledged. */
interface Loaded {
  readonly client: RaftClient;
  writes: number;
  checksum: number;
}

function say(event: string, fields: object = {}): void {
  process.stdout.write(`${JSON.stringify({ event, ...fields })}\n`);
}

function peersOf(setup: CommandLine) {
  return textOf(setup, 'peers')
    .split(',')
    .map((text) => {
      const [id = '', address = ''] = text.split('|');
      return createPeer({ id, address });
    });
}

/** Makes clients of a group that take one server for its leader. */
function clientMaker(setup: CommandLine, leaderId: string): (uuid: string) => RaftClient {
  const peers = peersOf(setup);
  const pem = (key: string) => readFileSync(textOf(setup, key), 'utf8');
  const tls = setup.arguments.has('tlsCa')
    ? {
        trustCertificates: pem('tlsCa'),
        certificateChain: pem('tlsCert'),
        privateKey: pem('tlsKey'),
        mutual: true,
      }
    : undefined;
  const keys = [...setup.arguments].filter(([key]) => /^(raft|kontiki)\./.test(key));
  return (uuid) =>
    RaftClient.create({
      leaderId,
      group: createGroup(RaftGroupId.parse(uuid), peers),
      properties: RaftProperties.from(Object.fromEntries(keys)),
      ...(tls === undefined ? {} : { tls: { default: tls } }),
    });
}

async function connect(setup: CommandLine, leader: string): Promise<Loaded[]> {
  const make = clientMaker(setup, leader);
  const endMs = performance.now() + ELECT_MS;
  const groups: Loaded[] = [];
  const closing: Promise<void>[] = [];
  for (const uuid of textOf(setup, 'groups').split(',')) {
    let client = make(uuid);
    if (await elect(client, leader, endMs)) {
      // One that saw its leader change would send reads to whoever it took for the next.
      closing.push(client.close());
      client = make(uuid);
    }
    groups.push({ client, writes: 0, checksum: 0 });
  }
  await Promise.all(closing);
  return groups;
}

/** Has one server lead a group; false when it did already. Rejects when it does not get to. */
async function elect(client: RaftClient, leader: string, endMs: number): Promise<boolean> {
  let hasChanged = false;
  for (;;) {
    try {
      const { role } = await client.groupManagement(leader).info();
      if (role.role === RaftPeerRole.LEADER) return hasChanged;
      hasChanged = true;
      await client.admin().transferLeadership(leader, TRANSFER_MS);
    } catch (error) {
      // A server that starts a thousand groups answers late, and there may be no leader yet that
      // could hand over.
      if (!(error instanceof RaftException)) throw error;
      await sleep(ASK_AGAIN_MS);
    }
    if (performance.now() > endMs) throw new Error(`${leader} does not get to lead`);
  }
}

/** Makes the values to write: a large one is made once in a while only. */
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

type Request = (group: Loaded, number: number) => Promise<unknown>;

/** How a kind of read is sent; the follower is a server that does not lead. */
const READS: Readonly<Record<string, (client: RaftClient, follower: string) => Promise<unknown>>> =
  {
    read: (client) => client.async().sendReadOnly(''),
    followerRead: (client, serverId) => client.async().sendReadOnly('', { serverId }),
    staleRead: (client, serverId) => client.async().sendStaleRead('', 0, serverId),
  };

function requestOf(kind: string, sizeBytes: number, follower: string): Request {
  const read = READS[kind];
  if (read !== undefined) {
    return ({ client }) => read(client, follower);
  }
  if (kind !== 'write') throw new Error(`${kind} is not measured here`);
  const valueFor = valueMaker(sizeBytes);
  return async (group, number) => {
    const value = valueFor(number);
    await group.client.async().send(value);
    group.writes++;
    group.checksum = (group.checksum + checksumOfValue(value)) >>> 0;
  };
}

async function run(
  command: CommandLine,
  groups: readonly Loaded[],
  follower: string,
): Promise<void> {
  const request = requestOf(textOf(command, 'kind'), numberOf(command, 'sizeBytes'), follower);
  const send = (number: number, lane: number) => {
    const group = groups[lane % groups.length];
    return group === undefined ? Promise.resolve() : request(group, number);
  };
  const times = {
    warmupSeconds: numberOf(command, 'warmupMs') / 1_000,
    seconds: numberOf(command, 'measureMs') / 1_000,
    onPhase: (phase: string) => say(phase),
    onProgress: ({ perSecond }: LoadProgress) => say('progress', { perSecond }),
  };
  const { count, seconds, latencyMs } = command.arguments.has('rate')
    ? await openLoop({
        ...times,
        rate: numberOf(command, 'rate'),
        send: (number) => send(number, number),
      })
    : await closedLoop({
        ...times,
        inFlight: numberOf(command, 'inFlight') * groups.length,
        leastWarmup: numberOf(command, 'leastWarmup'),
        send,
      });
  say('result', {
    count,
    seconds,
    p50: latencyMs.percentile(0.5),
    p99: latencyMs.percentile(0.99),
    p999: latencyMs.percentile(0.999),
    max: latencyMs.max,
  });
}

/** Rejects unless every server comes to hold what was acknowledged, and nothing else. */
async function check(setup: CommandLine, groups: readonly Loaded[]): Promise<void> {
  const endMs = performance.now() + AGREE_MS;
  for (const { client, writes, checksum } of groups) {
    for (const { id } of peersOf(setup)) {
      for (;;) {
        const held = decodeEchoState((await client.io().sendStaleRead('', 0, id)).message);
        if (held.writes === writes && held.checksum === checksum) break;
        if (performance.now() > endMs) throw new Error(`${id} holds ${held.writes} of ${writes}`);
        await sleep(ASK_AGAIN_MS);
      }
    }
  }
  say('checked');
}

async function main(setup: CommandLine): Promise<void> {
  const leader = textOf(setup, 'leader');
  const follower = peersOf(setup).find(({ id }) => id !== leader)?.id ?? leader;
  const groups = await connect(setup, leader);
  say('ready');
  for await (const line of createInterface({ input: process.stdin })) {
    const command = parseCommandLine(line);
    if (command.name === 'run') await run(command, groups, follower);
    else if (command.name === 'check') await check(setup, groups);
    else throw new Error(`no command ${command.name}`);
  }
  process.exit(0);
}

main(parseCommandLine(process.argv[2] ?? '')).catch((error: unknown) => {
  console.error(error);
  process.exit(1);
});
