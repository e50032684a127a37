/** Follows the advice of `status`, so that advice which does not work fails the recovery. */
import type { Finding } from '#src/index.js';
import { messageOf } from '#src/model/errors.js';
import { parseRedundancy } from '#src/model/redundancy.js';
import { giveZone } from './faults/planned-work.js';
import type { Observer } from './observer.js';
import { joinFlags, repair, setRedundancy, unfreeze, writeOff } from './operator.js';
import type { Run } from './run.js';
import { command } from './workload/client.js';
import type { Machine } from './world/machine.js';

interface Advice {
  /** Matches the finding and its next step. */
  readonly text: RegExp;
  /** `machine` is the one that the finding begins with. Resolves to whether anything was done. */
  follow(
    run: Run,
    machine: Machine | undefined,
    found: readonly string[],
  ): Promise<boolean | 'repair'>;
}

/** Only a fault may have left a node with data that it cannot account for, or without its own. */
const isExplained = (machine: Machine): boolean => machine.volumes.some(({ isHarmed }) => isHarmed);

const ADVICE: readonly Advice[] = [
  {
    text: /(?:another disk is at|folders are gone|it is missing).* disk write-off (\S+) ([^`]+)`/,
    async follow(run, machine, [, address = '', path = '']) {
      if (machine === undefined || !isExplained(machine)) return false;
      await writeOff(run, address, path);
      return true;
    },
  },
  {
    text: /later metadata than the cluster started from: (\S+)/,
    async follow(_run, machine, [, path = '']) {
      machine?.delete(path);
      return true;
    },
  },
  {
    text: /its former membership: (\S+)/,
    async follow(run, machine, [, path = '']) {
      if (run.tolerance.wasRestored) return 'repair';
      machine?.delete(path);
      return true;
    },
  },
  {
    text: /does not account for: .*fsck --repair/,
    async follow(_run, machine) {
      // The folder of a container that was deleted while its disk was away is kept (O-13).
      if (machine === undefined || !(machine.hasLackedDisk || isExplained(machine))) return false;
      return 'repair';
    },
  },
  {
    text: /unknown to the SCM .*fsck --repair|No running node has /,
    follow: async (run) => run.tolerance.wasRestored && 'repair',
  },
  {
    text: /unknown to the SCM .*fsck --repair/,
    // A disk that was away may have unacknowledged blocks of a container that is deleted (O-11).
    follow: async (_run, machine) =>
      machine !== undefined && (machine.hasLackedDisk || isExplained(machine)) && 'repair',
  },
  {
    text: /^The policy .* Add \d+ \w+(?:, or choose ([\w-]+))?\. /,
    follow: (run, _machine, [, policy = 'replicas']) => setRedundancy(run, parseRedundancy(policy)),
  },
  { text: /run `kontiki-objectstore unfreeze`/, follow: unfreeze },
  {
    text: /could not store the last backup .* run `kontiki-objectstore backup`/,
    async follow(run, machine) {
      // With a schedule, the finding must end by itself.
      if (machine === undefined || run.scenario.backupIntervalMs !== undefined) return false;
      await command(run, ({ store }) => store.admin.backUpToDisks());
      return true;
    },
  },
  {
    text: /^The disk (\S+) of (\S+) is (?:empty|being emptied)/,
    async follow(run, _machine, [, path = '', address = '']) {
      await command(run, ({ store }) => store.admin.emptyDisk(address, path, { cancel: true }));
      return true;
    },
  },
  {
    text: /^No zone is set for ([^ ,]+)/,
    async follow(run, _machine, [, address]) {
      const machine = run.nodes.find((one) => one.address === address);
      if (machine !== undefined) await giveZone(run, machine);
      return machine !== undefined;
    },
  },
  {
    text: /Run `kontiki-objectstore replicas 3`/,
    async follow(run) {
      if (!run.tolerance.hasSetReplicas) return false;
      await command(run, ({ store }) => store.admin.setReplicas(3));
      return true;
    },
  },
];

/** A datanode on which the store was restored does not start with its former flags. */
export function startAdvice(run: Run): Observer {
  return {
    onFailure(machine, error) {
      if (!/Start it without --roles.* start them with --join/.test(messageOf(error))) return;
      machine.flags = { ...machine.flags, roles: undefined };
      for (const other of run.nodes) if (other !== machine) other.flags = joinFlags(run, other);
    },
  };
}

/** One repair deals with all the findings that advise it. */
export async function followAdvice(run: Run, findings: readonly Finding[]): Promise<void> {
  let needsRepair = false;
  for (const { what, next } of findings) {
    const machine = run.nodes.find(({ address }) => what.startsWith(`${address} `));
    for (const { text, follow } of ADVICE) {
      const found = text.exec(`${what} ${next}`);
      const outcome = found !== null && (await follow(run, machine, found));
      if (outcome === false) continue;
      needsRepair ||= outcome === 'repair';
      run.note('fault', `the operator follows the advice for: ${what}`);
    }
  }
  if (needsRepair) await repair(run);
}
