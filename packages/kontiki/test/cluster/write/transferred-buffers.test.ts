/** State machines that put the bytes of the server in a transfer list, as for a worker thread. */
import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { test } from 'node:test';
import { BaseStateMachine, type LogEntry, logDataOf, type TransactionContext } from '#src/index.js';
import { readLog } from '#src/server/division/read-log.js';
import { LASTING_LEADER } from '#src/testing/cluster/leader-helpers.test-support.js';
import { eventually } from '#src/testing/eventually.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';

const WRITES = 12;
const KINDS = ['in the log', 'replaced', 'as state machine data', 'as borrowed data'] as const;
type Kind = (typeof KINDS)[number];

/** Tries a transfer of all bytes that it is given, and notes where that was allowed. */
class GreedyMachine extends BaseStateMachine {
  readonly applied: string[] = [];
  readonly transfers = new Set<string>();
  readonly #kind: Kind;

  constructor(kind: Kind) {
    super();
    this.#kind = kind;
  }

  #transfer(where: string, bytes: Uint8Array | undefined): void {
    if (bytes === undefined) return;
    try {
      structuredClone(bytes, { transfer: [bytes.buffer as ArrayBuffer] });
      this.transfers.add(where);
    } catch (error) {
      assert.equal((error as Error).name, 'DataCloneError');
    }
  }

  override get dataApi() {
    return {
      borrowsData: this.#kind === 'as borrowed data',
      write: async (entry: LogEntry) => {
        this.#transfer('entry.data', entry.data);
        this.#transfer('logDataOf', logDataOf(entry));
      },
      read: () => Promise.reject(new Error('the log caches all data')),
      flush: async () => undefined,
      truncate: async () => undefined,
    };
  }

  override get streamApi() {
    const write = (data: Uint8Array) => this.#transfer('sink.write', data);
    return {
      stream: ({ message }: { message: Uint8Array }) => {
        this.#transfer('header', message);
        return { write, sync() {}, close() {}, cleanUp() {} };
      },
      link: (_sink: unknown, entry: LogEntry) => this.#transfer('link', logDataOf(entry)),
    };
  }

  override startTransaction(context: TransactionContext): void {
    this.#transfer('startTransaction', context.logData);
    // All members must get the same result, although only the leader has this buffer.
    if (this.#kind === 'replaced') context.logData = new Uint8Array(context.logData);
    else if (this.#kind !== 'in the log') context.stateMachineData = context.logData;
  }

  override applyTransaction({ logData, body }: TransactionContext): undefined {
    this.#transfer('logData', logData);
    this.#transfer('body', body?.logData);
    this.applied.push(`${logData.length} of ${logData[0]}`);
  }

  override query(message: Uint8Array): Uint8Array {
    this.#transfer('query', message);
    return new Uint8Array(message);
  }

  override takeSnapshot(): number {
    return -1;
  }
}

const machineOf = (cluster: MiniCluster, id: string) =>
  cluster.division(id).stateMachine as GreedyMachine;

const transfersIn = (cluster: MiniCluster) =>
  cluster.serverIds.flatMap((id) => [...machineOf(cluster, id).transfers]);

/** Fails at the first transfer, because a request whose buffer is gone never gets its reply. */
async function replyTo<T>(cluster: MiniCluster, request: Promise<T>): Promise<T> {
  let isSettled = false;
  void Promise.allSettled([request]).then(() => {
    isSettled = true;
  });
  await eventually('a reply', () => isSettled || transfersIn(cluster).length > 0);
  assert.deepEqual(transfersIn(cluster), []);
  return request;
}

for (const size of [100, 5_000, 300_000]) {
  for (const kind of KINDS) {
    test(`no transfer empties the server's buffers of ${size} bytes ${kind}`, async () => {
      await using cluster = await MiniCluster.start({
        stateMachine: () => new GreedyMachine(kind),
        rpc: 'grpc',
        options: LASTING_LEADER,
      });
      await using client = cluster.client();
      const values = Array.from({ length: WRITES }, (_, n) => new Uint8Array(size).fill(n + 1));
      const expected = values.map((_, n) => `${size} of ${n + 1}`);
      await replyTo(cluster, Promise.all(values.map((value) => client.async().send(value))));
      const reply = await replyTo(cluster, client.io().sendReadOnly(values[0]));
      assert.deepEqual(new Uint8Array(reply.message!), values[0]);

      // After a restart, the entries come from the log's file.
      const follower = cluster.idOf(cluster.followers()[0]);
      await cluster.stopServer(follower);
      await cluster.startServer(follower);
      for (const id of cluster.serverIds) {
        await eventually('all applies', () => machineOf(cluster, id).applied.length >= WRITES);
        assert.deepEqual(machineOf(cluster, id).applied, expected);
      }
      assert.deepEqual(transfersIn(cluster), []);
    });
  }
}

test("no transfer empties the server's buffers of a data stream", async () => {
  await using cluster = await MiniCluster.start({
    stateMachine: () => new GreedyMachine('in the log'),
    rpc: 'grpc',
    dataStreams: true,
    options: LASTING_LEADER,
  });
  await cluster.waitForLeader();
  await using client = cluster.client();
  const output = client.dataStream().stream('header');
  const chunks = [100, 2_000_000].map((size) => Buffer.alloc(size, 1));
  await replyTo(cluster, pipeline(Readable.from(chunks), output));
  await cluster.waitForAgreement();
  assert.deepEqual(transfersIn(cluster), []);
});

test('no transfer empties an entry that readLog returns before it is applied', async () => {
  const entry = { stored: new Uint8Array(100) };
  const log = { startIndex: 0, lastIndex: 0, read: () => [entry] };
  const [{ stored }] = await readLog(log as never, 0, 0);
  const transfer = [stored.buffer as ArrayBuffer];
  assert.throws(() => structuredClone(stored, { transfer }), { name: 'DataCloneError' });
});
