import { randomBytes } from 'node:crypto';
import { type Command, Option } from 'commander';
import type { RaftClient } from '../../client/index.js';
import { COUNTER_GROUP_ID, INCREMENT } from '../../examples/counter/index.js';
import { Histogram, type HistogramSnapshot } from '../../metrics/histogram.js';
import { GroupMismatchException } from '../../protocol/exceptions.js';
import { StoreClient } from '../../recipes/index.js';
import { CliError, lineOf } from '../cli-error.js';
import { addClientOptions, type ClientOptions, withClient } from '../client.js';
import type { ConsoleIo } from '../console-io.js';
import { DEMO_GROUP_ID } from '../machines.js';
import { integerFrom } from '../options.js';
import { explained } from './kv.js';

interface BenchOptions extends ClientOptions {
  readonly seconds: number;
  readonly inFlight: number;
  readonly message?: string;
  readonly size?: number;
  readonly read?: boolean;
  readonly kv?: boolean;
  readonly json?: boolean;
}

/** `kontiki bench --json`, version 1 of its schema. */
export interface BenchResult {
  readonly schema: 'kontiki.bench/1';
  readonly kind: 'write' | 'read';
  readonly seconds: number;
  readonly inFlight: number;
  readonly messageBytes: number;
  readonly requests: number;
  readonly requestsPerSecond: number;
  readonly failures: number;
  /** In milliseconds; p50, p99 and max are accurate to 3 %. */
  readonly latencyMs: {
    readonly mean: number;
    readonly p50: number;
    readonly p99: number;
    readonly max: number;
  };
}

/** `kontiki bench`: a load generator for Kontiki and Ratis clusters. */
export function addBenchCommand(program: Command, io: ConsoleIo): void {
  const seconds = new Option('--seconds <number>', 'duration of the run');
  const inFlight = new Option('--in-flight <number>', 'number of concurrent requests');
  const size = new Option(
    '--size <bytes>',
    'send this many random bytes, for state machines that accept any message',
  );
  const command = program
    .command('bench')
    .addOption(seconds.argParser(integerFrom(1)).default(10))
    .addOption(inFlight.argParser(integerFrom(1)).default(64))
    .addOption(size.argParser(integerFrom(1)))
    .option('--message <text>', "message to send; default: the counter example's INCREMENT, or GET")
    .option('--read', 'read instead of writing')
    .option('--kv', 'use the key-value store: put, or get, the key "bench"')
    .option('--json', 'print JSON (schema in docs/schemas)');
  const text = 'the counter group, or with --kv the store group';
  addClientOptions(command, COUNTER_GROUP_ID, text).action((options: BenchOptions) => {
    const isOfStore = options.kv === true && options.raftGroup.equals(COUNTER_GROUP_ID);
    return runBench(isOfStore ? { ...options, raftGroup: DEMO_GROUP_ID } : options, io);
  });
}

function messageOf({ message, size, read }: BenchOptions): Uint8Array {
  if (size !== undefined) return randomBytes(size);
  if (message !== undefined) return new TextEncoder().encode(message);
  return read === true ? new TextEncoder().encode('GET') : INCREMENT;
}

/** Builds the request to repeat, and sends it once to check that the state machine accepts it. */
async function requestOf(
  client: RaftClient,
  options: BenchOptions,
  message: Uint8Array,
): Promise<() => Promise<unknown>> {
  const { read, kv } = options;
  if (kv === true) {
    const store = new StoreClient(client);
    const request = () => (read === true ? store.get('bench') : store.put('bench', message));
    try {
      await request();
    } catch (error) {
      throw await explained(error, store, options);
    }
    return request;
  }
  const calls = client.async();
  const request = () => (read === true ? calls.sendReadOnly(message) : calls.send(message));
  try {
    await request();
  } catch (error) {
    if (error instanceof GroupMismatchException) throw error;
    const advice =
      'the state machine may need a different --message; the key-value store needs --kv';
    throw new CliError(`the first request failed: ${lineOf(error)}; ${advice}`);
  }
  return request;
}

async function load(client: RaftClient, options: BenchOptions, alive: () => void) {
  const message = messageOf(options);
  const latency = new Histogram(0.001);
  const request = await requestOf(client, options, message);
  alive();
  let failures = 0;
  let lastFailure: unknown;
  const fromMs = performance.now();
  const untilMs = fromMs + options.seconds * 1000;
  const worker = async (): Promise<void> => {
    while (performance.now() < untilMs) {
      const sentMs = performance.now();
      try {
        await request();
      } catch (error) {
        lastFailure = error;
        failures++;
      }
      latency.record(performance.now() - sentMs);
      alive();
    }
  };
  await Promise.all(Array.from({ length: options.inFlight }, worker));
  const seconds = (performance.now() - fromMs) / 1000;
  if (failures === latency.snapshot().count) {
    throw new CliError(`all ${failures} requests failed: ${lineOf(lastFailure)}`);
  }
  return resultOf(options, message.length, latency.snapshot(), failures, seconds);
}

function resultOf(
  { read, inFlight }: BenchOptions,
  messageBytes: number,
  latency: HistogramSnapshot,
  failures: number,
  seconds: number,
): BenchResult {
  const { count, mean, max, percentile } = latency;
  return {
    schema: 'kontiki.bench/1',
    kind: read === true ? 'read' : 'write',
    seconds,
    inFlight,
    messageBytes,
    requests: count,
    requestsPerSecond: (count - failures) / seconds,
    failures,
    latencyMs: { mean, p50: percentile(0.5), p99: percentile(0.99), max },
  };
}

async function runBench(options: BenchOptions, io: ConsoleIo): Promise<void> {
  const result = await withClient(options, io, (client, alive) => load(client, options, alive));
  if (options.json === true) {
    io.out.write(`${JSON.stringify(result, undefined, 2)}\n`);
    return;
  }
  const { requestsPerSecond, kind, messageBytes, failures, latencyMs } = result;
  const { p50, p99, max } = latencyMs;
  io.out.write(
    `${requestsPerSecond.toFixed(0)} ${kind}s/s of ${messageBytes} bytes, ` +
      `${options.inFlight} in flight, ${failures} failed\n` +
      `latency: p50 ${p50.toFixed(1)} ms, p99 ${p99.toFixed(1)} ms, ` +
      `max ${max.toFixed(1)} ms\n`,
  );
}
