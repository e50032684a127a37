/** Whenever `status` finds no problem, there is none that has lasted long enough to be noticed. */
import { CONTAINERS } from '#src/datanode/storage/rows.js';
import { numberKey } from '#src/db/keys.js';
import type { ClusterStatus } from '#src/index.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import { copiesOf, describeBlock, holdersOf } from '../workload/copies.js';
import type { Block } from '../workload/ledger.js';
import { isFullyCoded, survivesOne } from '../workload/pieces.js';
import type { Machine } from '../world/machine.js';
import { VOLUME_BYTES } from '../world/volume.js';
import { freedBlocks } from './freed-blocks.js';
import { durableRow } from './index-rows.js';

const NAME = 'true status';
/**
 * Above the intervals of heartbeats and disk checks, and the time until a node counts as silent.
 */
const NOTICED_WITHIN_MS = 4000;

function* machineProblems(run: Run, machine: Machine): Generator<string> {
  const { host, process } = machine;
  if (machine.isJoining || machine.mayBeForgotten) return;
  if (process === undefined || process.isFrozen) yield `${host} does not run`;
  else if (process.wallShiftMs !== 0 && run.nodes.filter((one) => one.isMember).length > 1) {
    if (machine.isMember) yield `the clock of ${host} is wrong`;
  }
  if (machine.isReady && machine.locate(machine.metadata)[0].availableBytes < VOLUME_BYTES) {
    yield `the directory of ${host} is nearly full`;
  }
}

/** Whether the machine has marked its replica of the block's container, or a shard, as corrupt. */
function knowsCorruption(machine: Machine, { containerId, shards }: Block): boolean {
  const rowOf = (id: number) => durableRow(machine, ['datanode', CONTAINERS], numberKey(id));
  return [containerId, ...shards.keys()].some((id) => rowOf(id)?.isCorrupt === true);
}

/** A flipped bit cannot be known until it is read, so until then such a copy counts. */
function* blockProblems(run: Run, isFreed: (block: Block) => boolean): Generator<string> {
  const { tolerance, ledger, nowMs } = run;
  const replicas = tolerance.replicasSince(nowMs);
  const mounted = run.nodes.flatMap((machine) => [machine.root, ...machine.mounts.values()]);
  for (const block of ledger.needed) {
    if (!block.isCommitted || isFreed(block) || tolerance.isInDoubt(block.containerId)) continue;
    const copies = copiesOf(block, mounted);
    const holders = holdersOf(copies);
    const isSpread = replicas === 1 || survivesOne(block, copies, ({ volume }) => volume.owner);
    if (isFullyCoded(block, copies) && isSpread) continue;
    const unaware = [...block.rottenOn].filter((machine) => !knowsCorruption(machine, block));
    if (block.shards.size > 0 && unaware.length > 0) continue;
    for (const machine of unaware) holders.add(machine);
    if (holders.size < replicas) yield `${describeBlock(block)} lacks copies`;
  }
}

/** What contradicts a status without findings at once. */
function* contradictions(run: Run, { storage }: ClusterStatus): Generator<string> {
  if (storage === undefined) return;
  if (!run.operator.hasSetReplicas && storage.nodes.length >= 3 && storage.replicas < 3) {
    yield `${storage.nodes.length} datanodes keep ${storage.replicas} replicas`;
  }
}

export function trueStatus(run: Run): Observer {
  /** Since when each present problem exists. */
  let problems = new Map<string, number>();
  /** The node ids that a ready process has had, and when it last did. */
  const aliveAtMs = new Map<string, number>();
  const { watch, isFreed } = freedBlocks(run);
  const look = (): void => {
    const all = [
      ...run.nodes.flatMap((one) => [...machineProblems(run, one)]),
      ...blockProblems(run, isFreed),
    ];
    problems = new Map(all.map((text) => [text, problems.get(text) ?? run.nowMs]));
    for (const { process, nodeId } of run.nodes) {
      if (process !== undefined && nodeId !== undefined) aliveAtMs.set(nodeId, run.nowMs);
    }
  };
  return {
    ...watch,
    onTick: look,
    onStatus(status, sinceMs) {
      const { replicas = Number.POSITIVE_INFINITY } = status.storage ?? {};
      if (replicas < run.tolerance.replicasSince(sinceMs)) {
        run.fail('redundancy', `the replica count has fallen to ${replicas} by itself`);
      }
      if (status.findings.length > 0) return;
      look();
      run.reach('status without findings');
      const knownByMs = sinceMs - NOTICED_WITHIN_MS;
      const members = [...(status.om?.members ?? []), ...(status.scm?.members ?? [])];
      const gone = members.filter(({ id }) => (aliveAtMs.get(id) ?? run.nowMs) < knownByMs);
      const [problem] = [
        ...[...problems].filter(([, fromMs]) => fromMs < knownByMs).map(([text]) => text),
        ...gone.map(({ address }) => `the member at ${address} is gone`),
        ...contradictions(run, status),
      ];
      if (problem !== undefined) run.fail(NAME, `status finds no problem, although ${problem}`);
    },
  };
}
