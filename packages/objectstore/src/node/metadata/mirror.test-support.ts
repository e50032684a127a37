import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { eventually } from 'kontiki/testing';
import { routedFileSystem } from '../../drive/file-systems.js';
import { machineFileSystem, type StoreFileSystem } from '../../rpc/file-system.js';
import type { NodeOptions } from '../config/options.js';
import { machinePlatform } from '../platform.js';
import { reservePorts } from '../ports.js';
import { declareLost } from '../recovery/declare-lost.js';
import { type StoreNode, startNodeOn } from '../store-node.js';
import { QUICK, WAIT_MS } from '../test/cluster.test-support.js';

const fail = () => Promise.reject(Object.assign(new Error('EIO: i/o error'), { code: 'EIO' }));

const NO_ABORT = new AbortController().signal;

/** Every operation fails. */
export const DEAD_DRIVE = routedFileSystem(
  () => new Proxy({} as StoreFileSystem, { get: () => fail }),
);

/** A single node in this process. Each folder at the top of `folder` counts as a drive. */
export async function nodeOnDrives(names: readonly string[], common: Partial<NodeOptions>) {
  const folder = mkdtempSync(`${tmpdir()}/kontiki-drives-`);
  const ports = await reservePorts();
  const bodies = new Map<string, Buffer>();
  /** File systems that stand in for those of some drives. */
  const broken = new Map<string, StoreFileSystem>();
  /** The folders at the top that lie on the file system of `folder`. */
  const unmounted = new Set<string>();
  const driveOf = (path: string) => path.slice(folder.length + 1).split('/')[0]!;
  let node: StoreNode | undefined;
  const counting = (fs: StoreFileSystem) => countingFolders(fs, folder, unmounted);
  const breakable: Wrap = (fs) => routedFileSystem((path) => broken.get(driveOf(path)) ?? fs);
  const platform = () => platformWith((fs) => breakable(counting(fs)));
  const disks = names.map((name) => `${folder}/${name}/store`);
  const bed = {
    broken,
    unmounted,
    real: counting(machineFileSystem()),
    at: (path: string) => `${folder}/${path}`,
    get store() {
      return node!.client;
    },
    async start(options: Partial<NodeOptions> = {}) {
      node = await startNodeOn(platform(), {
        ...QUICK,
        datanode: { settings: { diskCheckMs: 100 } },
        directory: bed.at('ssd/meta'),
        disks,
        port: ports.port,
        s3: { port: 0 },
        buckets: ['data'],
        ...common,
        ...options,
      });
    },
    declareLost: (more: { directory?: string } = {}, isConfirmed = true) =>
      declareLost(platform(), { disks, signal: NO_ABORT, ...more }, isConfirmed),
    async stop() {
      await node?.close();
      node = undefined;
    },
    async fill() {
      for (const size of [100, 70_000]) {
        const [key, body] = [`key${bodies.size}`, randomBytes(size)];
        await bed.store.put('data', key, body);
        bodies.set(key, body);
      }
    },
    async verify() {
      for (const [key, body] of bodies)
        assert.deepEqual(await bed.store.getBytes('data', key), body);
    },
    /** The drives that have a current copy of the metadata. */
    async copies(): Promise<string[]> {
      const { nodes = [] } = await bed.store.admin.status();
      return nodes[0]!.metadata!.paths.map(driveOf);
    },
    async codes(): Promise<string[]> {
      return (await bed.store.admin.status()).findings.map(({ code }) => code!);
    },
    until: (what: string, condition: () => Promise<unknown>) =>
      eventually(what, condition, WAIT_MS),
    async [Symbol.asyncDispose]() {
      await bed.stop();
      await ports.release();
      rmSync(folder, { recursive: true });
    },
  };
  return bed;
}

type Wrap = (fs: StoreFileSystem) => StoreFileSystem;

const platformWith = (wrap: Wrap) => ({
  ...machinePlatform(),
  fileSystem: wrapped(machineFileSystem(), wrap),
});

/** Wraps a file system, and that of each folder which it pins. */
function wrapped(inner: StoreFileSystem, wrap: Wrap): StoreFileSystem {
  const fs = wrap(inner);
  const pin = async (path: string) => {
    const pinned = await fs.pin(path);
    return { ...pinned, fs: wrapped(pinned.fs, wrap) };
  };
  return { ...fs, pin };
}

function countingFolders(fs: StoreFileSystem, folder: string, unmounted: ReadonlySet<string>) {
  const deviceOf = async (path: string) => {
    await fs.deviceOf(path);
    const name = path.slice(folder.length + 1).split('/')[0]!;
    const drive = unmounted.has(name) ? '' : name;
    return { drive, fileSystem: drive };
  };
  return { ...routedFileSystem(() => fs), deviceOf };
}
