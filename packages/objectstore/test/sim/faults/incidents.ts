/** What an operator does in an incident, or in a move, while the store runs. */

import { PORTS_PER_NODE } from '#src/model/address.js';
import { frozenSinceMs } from '../invariants/incidents.js';
import { noteFrozen, repair, unfreeze } from '../operator.js';
import type { Run } from '../run.js';
import { DAY_MS } from '../settings.js';
import { BRIEF, FLAT } from '../workload/buckets.js';
import { command } from '../workload/client.js';
import { storeEndpoint } from '../workload/endpoints.js';
import { type Machine, PORT } from '../world/machine.js';
import { VOLUME_BYTES } from '../world/volume.js';
import { anyEnd, type Fault, type FaultContext, mishandling, whileDown } from './fault.js';
import { atStep } from './steps.js';

/** The runs in which an operator is busy with a freeze. */
const freezing = new WeakSet<Run>();

/** Resolves to a key that expires within two days, if the store has taken it. */
async function putExpiring(run: Run): Promise<string | undefined> {
  const { history, ledger } = run;
  const key = `${FLAT}/${BRIEF}${history.written.size}`;
  const { value, bytes } = ledger.newContent([100]);
  history.expiresAtMs.set(key, run.nowMs + DAY_MS);
  const { result } = await command(run, (client) =>
    history.call('operator', [{ kind: 'put', key, value }], async () => {
      await storeEndpoint(client).put(key, bytes);
      return true;
    }),
  );
  return result === true ? key : undefined;
}

/** If `unfreeze` fails, `status` goes on advising it. */
export async function freeze({ run, durationMs, tell }: FaultContext): Promise<void> {
  // A restored store stays frozen until the faults have ended.
  if (freezing.has(run) || run.frozen !== undefined) return;
  freezing.add(run);
  if ((await command(run, ({ store }) => store.admin.freeze())).error === undefined) {
    tell('the store is frozen');
    noteFrozen(run);
    const key = await putExpiring(run);
    await run.sleep(1000 + durationMs);
    const { result: keys } = await command(run, (client) => storeEndpoint(client).list(FLAT));
    const isKept =
      key !== undefined && !run.history.undone.has(key) && frozenSinceMs(run) < Infinity;
    if (isKept && keys?.includes(key) === false) {
      run.fail('freeze', `the store is frozen, and ${key} has expired`);
    }
  }
  await unfreeze(run);
  freezing.delete(run);
}

async function losePowerInBackup(context: FaultContext): Promise<void> {
  const { machine, tell } = context;
  const step = await atStep(context, machine, /\/(backups|checkpoint)\b/, 250);
  if (step === undefined) return;
  tell(`a power failure ends ${machine.host} after ${step.operation} ${step.path}`);
  await whileDown(
    [machine],
    (one) => one.losePower(),
    () => undefined,
  );
}

async function backUp(context: FaultContext): Promise<void> {
  const { run, random, tell } = context;
  tell('the operator makes backups');
  const failure = random.chance(50) && losePowerInBackup(context);
  for (let count = 1 + random.below(5); count > 0 && !run.isHealing; count--) {
    await command(run, ({ store }) => store.admin.backUpToDisks());
  }
  await failure;
}

/** One of a node's disks misses more backups than a node keeps (O-30). */
async function backUpToFullDisk(context: FaultContext): Promise<void> {
  const { run, random, machine, tell } = context;
  const volume = random.pick(machine.blockVolumes.filter((one) => machine.disks.includes(one)));
  const once = () => command(run, ({ store }) => store.admin.backUpToDisks());
  await once();
  if (volume === undefined || volume.availableBytes < VOLUME_BYTES) return;
  tell(`${volume.name} has no space left for backups`);
  volume.availableBytes = 0;
  await run.during(1200);
  for (let count = 4; count > 0 && !run.isHealing; count--) await once();
  volume.availableBytes = VOLUME_BYTES;
}

/** More backups than a node keeps are made before a freeze, and during it (O-97a). */
async function backUpWhileFrozen(context: FaultContext): Promise<void> {
  const { run } = context;
  const often = async (): Promise<void> => {
    for (let count = 4; count > 0 && !run.isHealing; count--) {
      await command(run, ({ store }) => store.admin.backUpToDisks());
    }
  };
  await often();
  await Promise.all([freeze(context), often()]);
}

/** A repair is run at any time, also when nothing calls for it. */
async function repairOften({ run, random, tell }: FaultContext): Promise<void> {
  tell('the operator repairs the store');
  for (let count = 1 + random.below(4); count > 0 && !run.isHealing; count--) {
    await repair(run);
    await run.during(random.below(2000));
  }
}

export function giveNewAddresses(run: Run, machines: readonly Machine[]): void {
  const moved: Record<string, string> = {};
  for (const machine of machines) {
    const address = `${machine.host}:${PORT + PORTS_PER_NODE}`;
    moved[machine.address] = address;
    machine.address = address;
  }
  const update = (list?: readonly string[]) => list?.map((address) => moved[address] ?? address);
  for (const machine of run.nodes) {
    const { peers, join } = machine.flags;
    machine.flags = { ...machine.flags, peers: update(peers), join: update(join) };
    if (machines.includes(machine)) machine.flags = { ...machine.flags, moved };
  }
}

/** One node or all of them get other ports, and one may die before the move is complete. */
async function move(context: FaultContext): Promise<void> {
  const { run, random, machine, tell } = context;
  if (!(await context.alone()) || machine.isRetired) return;
  const machines = random.chance(50) ? run.nodes : [machine];
  if (run.machines.some(({ flags }) => flags.moved !== undefined)) return;
  await mishandling(machines, async () => {
    tell(`${machines.map(({ host }) => host)} move to new addresses`);
    await whileDown(machines, anyEnd(random), () => giveNewAddresses(run, machines));
  });
  if (random.chance(50) && (await atStep(context, machine, /./, 300))) {
    tell(`${machine.host} dies as it moves`);
    await whileDown([machine], anyEnd(random), () => run.sleep(random.below(2000)));
  }
  // One with corrupt metadata may refuse to start, and is wiped when the faults have ended.
  const isDone = () =>
    run.nodes.every(({ isReady, isDoomed, failures }) => isReady || (isDoomed && failures >= 2));
  if (!(await run.until(isDone, 30_000))) run.fail('recovery', 'a move has not ended in 30 s');
}

export const INCIDENTS: readonly Fault[] = [
  { name: 'freeze', weight: 7, run: freeze },
  { name: 'backup', weight: 5, run: backUp },
  { name: 'backups beside a full disk', weight: 3, run: backUpToFullDisk },
  { name: 'backups during a freeze', weight: 3, run: backUpWhileFrozen },
  { name: 'repair', weight: 8, run: repairOften },
  { name: 'move', weight: 6, run: move },
];
