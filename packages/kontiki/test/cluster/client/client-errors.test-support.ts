import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RaftClient, RaftClientOptions } from '#src/client/index.js';
import type { RaftOptions } from '#src/config/registry.js';
import type { RaftException } from '#src/protocol/exceptions.js';
import { StateMachineException, UnsupportedOperationException } from '#src/protocol/exceptions.js';
import { NO_RETRY } from '#src/protocol/retry/index.js';
import type { TransactionContext } from '#src/statemachine/types.js';
import { eventually } from '#src/testing/eventually.js';
import { MiniCluster, type MiniClusterOptions } from '#src/testing/mini-cluster.js';
import { bytes, text } from '#src/testing/recording-state-machine.js';
import { TestStateMachine } from '#src/testing/test-state-machine.js';

/** Misbehaves as the message says. */
export class MisbehavingStateMachine extends TestStateMachine {
  /** Functions that release the held calls. */
  readonly gates: (() => void)[] = [];
  /** Texts whose apply is held. */
  readonly held: Set<string>;

  constructor(held: Iterable<string> = ['held']) {
    super();
    this.held = new Set(held);
  }

  override startTransaction(context: TransactionContext): void {
    const asked = text(context.logData);
    if (asked === 'refuse') context.exception = new RangeError('refused');
    if (asked === 'unsupported') throw new UnsupportedOperationException('there is no such thing');
    if (asked === 'throw') throw new StateMachineException(undefined, 'RangeError', 'thrown');
  }

  override applyTransaction(context: TransactionContext) {
    const asked = text(context.logData);
    if (asked === 'reject') return Promise.reject(new RangeError('rejected'));
    if (asked === 'fatal') throw new TypeError('fatal');
    if (!this.held.has(asked)) return super.applyTransaction(context);
    return new Promise<Uint8Array>((resolve) => this.gates.push(() => resolve(bytes('let go'))));
  }

  override query(message: Uint8Array): Promise<Uint8Array> | Uint8Array {
    const asked = text(message);
    if (asked === 'refuse') throw new StateMachineException(undefined, 'RangeError', 'no answer');
    if (asked === 'throw') throw new RangeError('broken');
    return super.query(message);
  }

  override takeSnapshot(): Promise<number> {
    return new Promise((resolve) => this.gates.push(() => resolve(-1)));
  }

  /** Releases all held calls and holds no more. */
  override release(): void {
    super.release();
    this.held.clear();
    for (const open of this.gates.splice(0)) open();
  }
}

/** Long enough that a busy machine causes no leader change. */
const TIMES: RaftOptions = {
  'raft.server.rpc.timeout.min': '1500ms',
  'raft.server.rpc.timeout.max': '3s',
  'raft.server.rpc.first-election.timeout.min': '400ms',
  'raft.server.rpc.first-election.timeout.max': '800ms',
};

/**
 * Starts servers over gRPC, so that errors pass through their wire format. There is one server
 * unless `servers` is given. The first has the highest priority and becomes leader.
 */
export async function startCluster(
  options: Partial<MiniClusterOptions> = {},
): Promise<MiniCluster> {
  const cluster = await MiniCluster.start({
    rpc: 'grpc',
    servers: 1,
    priority: (id) => (id === 'n0' ? 1 : 0),
    stateMachine: () => new MisbehavingStateMachine(),
    ...options,
    options: { ...TIMES, ...options.options },
  });
  await eventually('n0 leads', () => cluster.division('n0').isLeaderReady);
  return cluster;
}

/** Makes one attempt, unless the options say otherwise. */
export function clientOf(
  cluster: MiniCluster,
  options: Partial<RaftClientOptions> = {},
): RaftClient {
  return cluster.client({
    leaderId: 'n0',
    retryPolicy: NO_RETRY,
    ...options,
    // The single attempt must not time out, however busy the machine is.
    options: { 'raft.client.rpc.request.timeout': '60s', ...options.options },
  });
}

export function machineOf(cluster: MiniCluster, id = 'n0'): MisbehavingStateMachine {
  return cluster.division(id).stateMachine as MisbehavingStateMachine;
}

/** The rejection reason of a promise. */
export async function failureOf(promise: Promise<unknown>): Promise<unknown> {
  try {
    await promise;
  } catch (error) {
    return error;
  }
  assert.fail('it did not fail');
}

type ExceptionClass<E extends RaftException> = abstract new (...args: never[]) => E;

/**
 * Tests that an exception class reaches a program through the public API with its code; `check`
 * inspects its fields. `client-errors.test.ts` finds these calls in the sources.
 */
export function raises<E extends RaftException>(
  type: ExceptionClass<E>,
  code: string,
  how: string,
  provoke: (check: (error: unknown, fields: (exception: E) => void) => void) => Promise<void>,
): void {
  test(`${type.name} (${code}): ${how}`, async () => {
    let seen = 0;
    await provoke((error, fields) => {
      assert.ok(error instanceof type, `it is ${String(error)}`);
      const exception = error as E;
      assert.equal(exception.name, type.name);
      assert.equal(exception.constructor, type);
      assert.equal(exception.code, code);
      fields(exception);
      seen++;
    });
    assert.ok(seen > 0);
  });
}
