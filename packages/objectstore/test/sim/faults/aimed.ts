/** Faults that are certain to hit what a test or a mutant needs. No seed draws them. */

import { posix } from 'node:path';
import type { DiskFaults } from 'kontiki/internal/simulator';
import { S3_VOLUME } from '#src/model/namespace.js';
import { pick } from '../scenario.js';
import { command } from '../workload/client.js';
import { copiesOf, describeBlock, replicasAmong } from '../workload/copies.js';
import { S3Endpoint } from '../workload/endpoints.js';
import { DISK_PATHS, type Machine } from '../world/machine.js';
import { fsyncsOf } from './coincidences.js';
import { goBack } from './disasters.js';
import { failing } from './disk-faults.js';
import { type Fault, type FaultContext, mishandling, whileDown } from './fault.js';
import { rotReplacements } from './folder-faults.js';
import { giveNewAddresses } from './incidents.js';
import { atWrite } from './pack-faults.js';

const WAIT_MS = 8000;

const nothing = (): void => undefined;
const kill = (machine: Machine): void => machine.kill();
const failPacks = fsyncsOf(/\.pack$/);

/** Spares the headers of records, and the bytes of writes that no key uses. */
async function rotCommittedBlock({ run, random, tell }: FaultContext): Promise<void> {
  const committed = () => run.ledger.needed.filter(({ isCommitted }) => isCommitted);
  await run.until(() => run.isHealing || committed().length > 0, WAIT_MS);
  if (committed().length === 0) return;
  const block = pick(random, committed());
  const offset = random.below(block.bytes.length);
  const bit = random.below(8);
  tell(`a bit flips at ${offset} in every replica of ${describeBlock(block)}`);
  for (const { volume, file } of replicasAmong(copiesOf(block, run.volumes))) {
    const start = Buffer.from(file.content).indexOf(block.bytes);
    run.tolerance.harm(volume.owner, [volume], () => file.rot(start + offset, bit), true);
  }
}

/** Without `syncWrites`, the log then has entries whose records can be read and are not durable. */
async function killAtFailedFsync(context: FaultContext): Promise<void> {
  const { run, machine, tell } = context;
  const { volume } = (await atWrite(context, 'log')) ?? {};
  if (volume === undefined) return;
  await mishandling([machine], async () => {
    const hasFailed = await new Promise<boolean>((resolve) => {
      const settle = (result: boolean): void => {
        volume.faults.delete(fault);
        resolve(result);
      };
      const fault: DiskFaults = (use) => {
        const code = failPacks(use);
        if (code !== undefined) void run.sleep(0).then(() => settle(true));
        return code;
      };
      volume.faults.add(fault);
      void run.during(WAIT_MS).then(() => settle(false));
    });
    if (!hasFailed) return;
    tell(`the fsync of a pack fails on ${volume.name}, and ${machine.host} is killed at once`);
    await whileDown([machine], kill, nothing);
  });
}

/** The disk works again after the restart, and the cleanup runs before any SCM orders a repair. */
async function startAloneAfterCompaction(context: FaultContext): Promise<void> {
  const { run, machine, tell } = context;
  const { volume } = (await atWrite(context, 'other')) ?? {};
  if (volume === undefined) return;
  await mishandling(run.nodes, async () => {
    tell(`the fsync of a compaction fails on ${volume.name}, and ${machine.host} restarts alone`);
    await failing({ ...context, durationMs: 500 }, volume, failPacks);
    const others = run.nodes.filter((other) => other !== machine);
    await whileDown(others, kill, async () => {
      await whileDown([machine], kill, nothing);
      await run.during(2000);
    });
  });
}

/**
 * The new members vote, and no node's file lists them yet. The founder outlives them, so it has the
 * longest log and must reach them to be elected.
 */
async function moveAfterJoins({ run, tell }: FaultContext): Promise<void> {
  const machines = run.nodes;
  if (!(await run.until(() => machines.every(({ listensIn }) => listensIn.size === 0), WAIT_MS))) {
    return;
  }
  await mishandling(machines, async () => {
    tell('all nodes are killed as soon as they vote, and move to new addresses');
    await whileDown(machines.slice(1), kill, async () => {
      await run.sleep(300);
      await whileDown(machines.slice(0, 1), kill, () => giveNewAddresses(run, machines));
    });
  });
  const isDone = () => machines.every(({ isReady }) => isReady);
  if (!(await run.until(isDone, 30_000))) run.fail('recovery', 'a move has not ended in 30 s');
}

/**
 * Every rebuilt shard rots, long enough before its former disk returns for a check to see it. One
 * file of each former folder rots too, because an intact folder would be used again (O-13i).
 */
function rotAllReplacements(context: FaultContext): Promise<void> {
  const { run, machine, tell } = context;
  const [away] = machine.locate(DISK_PATHS[0]);
  return rotReplacements(context, async () => {
    const rottenFolders = new Set<string>();
    for (const volume of new Set([away, ...machine.blockVolumes])) {
      for (const [path, file] of volume.blockFiles) {
        const folder = posix.dirname(path);
        const isDue =
          volume === away
            ? !rottenFolders.has(folder)
            : volume.tree.find(`${folder}/manifest`) !== undefined;
        if (!isDue || !/\.(pack|block)$/.test(path) || file.sizeBytes === 0) continue;
        if (volume === away) rottenFolders.add(folder);
        tell(`a bit flips in the middle of ${volume.name}${path}`);
        run.tolerance.harm(machine, [volume], () => file.rot(file.sizeBytes >> 1, 0), true);
      }
    }
    await run.during(1200);
  });
}

/** A gateway is asked for the same key after each change of a row that its lookup reads (O-115). */
async function lookUpAroundChanges({ run, machine, tell }: FaultContext): Promise<void> {
  const name = 'looked-up';
  const [key, object] = [{ id: name, secret: 'of-one-bucket', user: name }, `${name}/object`];
  tell(`${object} is read after its upload, its deletion and the revocation of its reader`);
  await command(run, async (client) => {
    const { om } = client.cluster;
    const gateway = new S3Endpoint(run, client, machine, key);
    await om.call('createAccessKey', { key });
    for (const change of [
      () =>
        om.call('createBucket', { volume: S3_VOLUME, bucket: name, owner: name, layout: 'flat' }),
      () => gateway.put(object, Buffer.alloc(0)),
      () => gateway.delete(object),
      () => om.call('revokeAccessKey', { id: name }),
    ]) {
      await change();
      // The invariant on kept lookups judges what the gateway bases its reply on.
      await Promise.allSettled([gateway.get(object)]);
    }
  });
}

/** The founder's file does not list the node that has just joined, and that may be restored. */
function goBackAtOnce(context: FaultContext): Promise<void> {
  return goBack({ ...context, durationMs: 0, alone: async () => true });
}

export const AIMED_FAULTS: readonly Fault[] = [
  { name: 'flipped bit in a committed block', weight: 0, run: rotCommittedBlock },
  { name: 'kill at a failed fsync', weight: 0, run: killAtFailedFsync },
  { name: 'lone start after a failed compaction', weight: 0, run: startAloneAfterCompaction },
  { name: 'move just after the joins', weight: 0, run: moveAfterJoins },
  { name: 'flipped bits in every replacement', weight: 0, run: rotAllReplacements },
  { name: 'one lookup around changes', weight: 0, run: lookUpAroundChanges },
  { name: 'return to a new backup', weight: 0, run: goBackAtOnce },
];
