/** Single nodes in processes of their own, whose CPU time a benchmark compares. */
import { randomBytes } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { readProcessUsage } from 'kontiki/testing';
import { inParallel } from '#src/common/tasks.js';
import { ObjectStore } from '#src/index.js';
import { Outgoing } from '#src/node/outgoing/outgoing.js';
import { reservePorts } from '#src/node/ports.js';
import { machineFileSystem } from '#src/rpc/file-system.js';
import { targetOpener } from '#src/site/targets/open-target.js';
import { NodeProcess } from '#src/testing/index.js';

export const SMALL = randomBytes(4096);
export const credentials = { id: 'bench', secret: 'bench-secret' };
export const key = randomBytes(32).toString('base64');
export const root = mkdtempSync(join(tmpdir(), 'kontiki-nodes-'));
/** Each stops one node, in the order of their starts. */
export const cleanUps: (() => Promise<unknown>)[] = [];

export async function cleanUpAll(): Promise<void> {
  for (const cleanUp of cleanUps) await cleanUp();
  rmSync(root, { recursive: true });
}

export async function startNode(name: string, ...args: string[]) {
  const ports = await reservePorts();
  const env = { KONTIKI_ACCESS_KEY: credentials.id, KONTIKI_SECRET_KEY: credentials.secret };
  const node = new NodeProcess({ directory: join(root, name), port: ports.port, args, env });
  await node.start();
  const store = await ObjectStore.connect(node.address);
  const url = `http://127.0.0.1:${node.s3Port}/data`;
  const s3 = await targetOpener(machineFileSystem(), new Outgoing())({ url, key, credentials });
  const options = { signal: new AbortController().signal, pace: async () => undefined };
  setMaxListeners(0, options.signal);
  cleanUps.push(() =>
    store
      .close()
      .then(() => node.stop())
      .then(() => ports.release()),
  );
  const usage = () => readProcessUsage(node.pid!)!;
  /** Resolves to the new keys. */
  const putSmall = async (count: number): Promise<string[]> => {
    const keys = Array.from({ length: count }, () => randomBytes(12).toString('hex'));
    await inParallel(keys, 32, (one) => s3.put(one, SMALL, options));
    return keys;
  };
  const getAll = (keys: readonly string[]) =>
    inParallel(keys, 32, (one) => s3.get(one, options.signal));
  return { node, store, url, usage, putSmall, getAll };
}

export type Node = Awaited<ReturnType<typeof startNode>>;

export async function cpuMsOf({ usage }: Node, work: () => Promise<unknown>): Promise<number> {
  const before = usage().cpuSeconds;
  await work();
  return 1000 * (usage().cpuSeconds - before);
}
