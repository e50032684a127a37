/** Real node processes and the real command, for the procedures of the runbook. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { eventually } from 'kontiki/testing';
import { ObjectStore } from '../../client/object-store.js';
import { COMMAND_PATH, NodeProcess, StoreCluster } from '../../testing/index.js';
import { type PortRange, reservePorts } from '../ports.js';
import { untilHealthy, WAIT_MS } from '../test/cluster.test-support.js';

/** An upload that takes half of `om.leaseMs` may fail, so that must be long even for a test. */
const SETTINGS = [
  ...['om.deletionGraceMs=0', 'om.maintenanceIntervalMs=100', 'om.leaseMs=20000'],
  ...['scm.heartbeatMs=200', 'scm.closeTimeoutMs=2000', 'scm.syncRetryMs=200'],
  ...['scm.trimDelayMs=500', 'scm.pipelinesPerNode=1', 'datanode.compactionDelayMs=100'],
].flatMap((setting) => ['--set', setting]);

const LOG_LEVEL = process.env['KONTIKI_TEST_LOG'];

/** Runs the command, and resolves to its output if it ends with `status`. */
export function command(status: number, ...args: string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile(process.execPath, [COMMAND_PATH, ...args], (error, stdout, stderr) => {
      if ((error?.code ?? 0) === status) resolve(stdout + stderr);
      else
        reject(new Error(`${args.join(' ')} ended with ${error?.code ?? 0}: ${stdout}${stderr}`));
    });
  });
}

async function untilNoProblem(store: ObjectStore, replicas: number): Promise<void> {
  let last: readonly unknown[] = [];
  const isFine = async () => {
    last = (await store.admin.status()).findings;
    return last.length === 0;
  };
  await eventually(() => `no problem: ${JSON.stringify(last)}`, isFine, WAIT_MS);
  await untilHealthy(store, replicas);
}

/** Each node has a disk outside its directory. `objects` is what the store must hold. */
export async function runbook(size: number, more: readonly string[] = []) {
  const cluster = await StoreCluster.start({ size: 0 });
  const ranges: PortRange[] = [];
  const nodes: NodeProcess[] = [];
  const objects = new Map<string, Buffer>();
  const diskOf = (n: number) => join(cluster.directory, `disk${n}`);
  /** Gives a node new ports, without starting it. */
  const place = async (n: number, disk = diskOf(n)) => {
    ranges.push(await reservePorts());
    const args = ['--disk', disk, ...SETTINGS, ...more];
    const [directory, port] = [join(cluster.directory, `node${n}`), ranges.at(-1)!.port];
    const onLog = (line: string) => LOG_LEVEL && console.error(`n${n} ${line}`);
    if (LOG_LEVEL) args.push('--log-level', LOG_LEVEL);
    nodes[n] = new NodeProcess({ directory, port, args, onLog });
    return nodes[n];
  };
  for (let n = 0; n < size; n++) await place(n);
  const withStore = async <Result>(n: number, use: (store: ObjectStore) => Promise<Result>) => {
    await using store = await ObjectStore.connect(nodes[n]!.address);
    return await use(store);
  };
  const peers = () => ['--peers', nodes.map(({ address }) => address).join()];
  return {
    nodes,
    objects,
    diskOf,
    place,
    withStore,
    peers,
    folder: cluster.directory,
    startAll: (args = peers()) => Promise.all(nodes.map((node) => node.start(args))),
    /** Stops a node and gives it new ports. Resolves to its pair for `--moved`. */
    move: async (n: number) => {
      const { address } = nodes[n]!;
      await nodes[n]!.stop();
      return `${address}=${(await place(n)).address}`;
    },
    on: (n: number, status: number, ...args: string[]) =>
      command(status, ...args, '--node', nodes[n]!.address),
    offline: (n: number, status: number, ...args: string[]) =>
      command(status, ...args, '--dir', nodes[n]!.directory, '--disk', diskOf(n)),
    /** Writes three small objects, then a large one, and so on. */
    fill: (n: number, name: string, count: number) =>
      withStore(n, async (store) => {
        await store.createBucket('data', { ifMissing: true });
        for (let at = 0; at < count; at++) {
          objects.set(`${name}${at}`, randomBytes(at % 4 === 3 ? 600_000 : 2000));
          await store.put('data', `${name}${at}`, objects.get(`${name}${at}`)!);
        }
      }),
    verify: (n: number) =>
      withStore(n, async (store) => {
        const listed = [];
        for await (const { key } of store.list('data')) listed.push(key);
        assert.deepEqual(listed, [...objects.keys()].sort());
        for (const [key, body] of objects) {
          assert.ok(body.equals(await store.getBytes('data', key)), key);
        }
      }),
    untilNoProblem: (n: number, replicas: number) =>
      withStore(n, (store) => untilNoProblem(store, replicas)),
    async [Symbol.asyncDispose]() {
      await Promise.all(nodes.map((node) => node.kill()));
      await Promise.all(ranges.map((range) => range.release()));
      await cluster.close();
    },
  };
}
