/** The faults. Each ends with all nodes running. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readSync, rmSync, writeSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { SeededRandom } from 'kontiki/testing';
import { bytesOf } from './contents.js';
import type { Endpoint, Gateway } from './endpoints.js';
import type { History } from './history.js';
import { BLOCK_BYTES } from './settings.js';
import { NODES, namesIn, type TestBed } from './test-bed.js';
import { SHARED_KEYS, type Workload } from './workload.js';

export interface FaultContext {
  readonly bed: TestBed;
  readonly history: History;
  readonly workload: Workload;
  readonly random: SeededRandom;
  /** The node to hit. */
  readonly node: number;
  note(text: string): void;
}

export interface Fault {
  /** It destroys one replica, and so must wait until everything has three. */
  readonly isDestructive?: true;
  inject(context: FaultContext): Promise<void>;
}

export const FAULTS = {
  kill: { inject: killOne },
  'power-failure': { inject: killAll },
  pause: { inject: pause },
  'full-disk': { inject: fillDisk },
  'dying-client': { inject: killClients },
  'wiped-disk': { inject: wipeDisk, isDestructive: true },
  'wiped-node': { inject: wipeNode, isDestructive: true },
  'flipped-bits': { inject: flipBits, isDestructive: true },
} as const satisfies Record<string, Fault>;

export type FaultName = keyof typeof FAULTS;

/** Some outages are long enough for the SCM to replace the node's pipelines, and some are not. */
const outage = (random: SeededRandom): Promise<void> =>
  sleep(random.chance(50) ? random.below(1500) : random.between(6000, 9000));

async function killOne({ bed, node, random }: FaultContext): Promise<void> {
  await bed.kill(node);
  await outage(random);
  await bed.restart(node);
}

/** The power fails at the moment when a write is acknowledged. */
async function killAll({ bed, history, workload, random }: FaultContext): Promise<void> {
  const endpoint = random.pick(bed.endpoints) as Endpoint;
  const sizeBytes = random.chance(60) ? 4096 : BLOCK_BYTES;
  // The last has its connections and its lease, and leaves background syncs the least time.
  for (let count = 0; count < 3; count++) {
    const value = workload.newValue(sizeBytes);
    await history.put(endpoint, `last/${value}`, value);
  }
  await Promise.all(NODES.map((node) => bed.kill(node)));
  await Promise.all(NODES.map((node) => bed.restart(node)));
}

function pause({ bed, node, random }: FaultContext): Promise<void> {
  return bed.whilePaused(node, () => outage(random));
}

async function fillDisk({ bed, node, random }: FaultContext): Promise<void> {
  const disk = bed.smallDisks[node];
  const restartWith = async (args: readonly string[]): Promise<void> => {
    await bed.kill(node);
    await bed.restart(node, args);
  };
  if (disk === undefined) await restartWith(['--set', 'datanode.diskCapacityBytes=1']);
  else disk.fill();
  await sleep(random.between(2000, 5000));
  if (disk === undefined) await restartWith([]);
  else disk.free();
}

/** They write to shared keys, whose readers would see any part that became visible. */
async function killClients({ bed, node, random, workload }: FaultContext): Promise<void> {
  const key = (): string => random.pick(SHARED_KEYS) as string;
  const body = bytesOf(workload.newValue(3 * BLOCK_BYTES));
  const dropped = new AbortController();
  const startMs = performance.now();
  const isExcused = (error: unknown): boolean =>
    dropped.signal.aborted || bed.threadKills.excuses(node, startMs, error);
  const upload = (bed.gateways[node] as Gateway).putAllButOneByte(key(), body, dropped.signal).then(
    () => 'it was acknowledged',
    (error) => (isExcused(error) ? undefined : `${error}`),
  );
  const script = fileURLToPath(new URL('./dying-client.js', import.meta.url));
  const child = fork(script, [bed.addresses.join(), key()]);
  const exit = once(child, 'exit');
  await Promise.race([once(child, 'message'), exit]);
  child.kill('SIGKILL');
  dropped.abort();
  const [status] = await exit;
  if (status !== null) throw new Error(`the client to be killed ended by itself, with ${status}`);
  const surprise = await upload;
  if (surprise !== undefined) throw new Error(`an incomplete upload ended early: ${surprise}`);
}

async function wipeDisk({ bed, node, random, note }: FaultContext): Promise<void> {
  if (random.chance(50)) {
    note('while the node is down');
    await bed.kill(node);
    bed.wipeDisk(node);
    await bed.restart(node);
    return;
  }
  note('while the node runs');
  // The node takes only an empty disk, and may write to this one before it notices the loss.
  const isInUse = () => namesIn(bed.diskOf(node)).some((name) => name.startsWith('disk.json'));
  const wipeIf = (isDue: () => boolean) =>
    bed.whilePaused(node, async () => {
      await sleep(100);
      if (isDue()) bed.wipeDisk(node);
    });
  await wipeIf(() => true);
  for (await sleep(1500); !isInUse(); await sleep(1500)) await wipeIf(() => !isInUse());
}

async function wipeNode({ bed, node, random }: FaultContext): Promise<void> {
  await bed.kill(node);
  bed.wipeDisk(node);
  rmSync(bed.process(node).directory, { recursive: true });
  await outage(random);
  await bed.restart(node);
}

async function flipBits({ bed, node, random, note }: FaultContext): Promise<void> {
  const files = random.shuffle(bed.dataFiles(node).filter(({ sizeBytes }) => sizeBytes > 0));
  for (const suffix of ['.block', '.pack']) {
    for (const { path, sizeBytes } of files.filter((f) => f.path.endsWith(suffix)).slice(0, 3)) {
      const position = random.below(sizeBytes);
      if (flipBit(path, position)) note(`at byte ${position} of ${path.slice(bed.folder.length)}`);
    }
  }
  await sleep(1000);
}

/** False if the file has been deleted. */
function flipBit(path: string, position: number): boolean {
  let file: number;
  try {
    file = openSync(path, 'r+');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return false;
    throw error;
  }
  const byte = Buffer.alloc(1);
  readSync(file, byte, 0, 1, position);
  writeSync(file, Buffer.of(byte.readUInt8() ^ 0x10), 0, 1, position);
  closeSync(file);
  return true;
}
