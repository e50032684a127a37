import type { DiskUse } from 'kontiki/internal/simulator';
import type { DatanodeCommand, HeartbeatReply } from '#src/rpc/api/heartbeat-api.js';
import { keysOf } from '../key-groups.js';
import type { Observer } from '../observer.js';
import type { Machine } from '../world/machine.js';
import type { FaultContext } from './fault.js';

const WAIT_MS = 4000;

/**
 * Resolves right after a disk operation of this kind, which is one of the next `among`. Undefined
 * if the machine does not come to it.
 */
export function atStep(
  { run, random }: FaultContext,
  machine: Machine,
  kind: RegExp,
  among: number,
): Promise<DiskUse | undefined> {
  let left = 1 + random.below(among);
  return new Promise((resolve) => {
    const settle = (use?: DiskUse): void => {
      for (const volume of machine.volumes) volume.watchers.delete(watch);
      resolve(use);
    };
    const watch = (use: DiskUse): void => {
      if (kind.test(`${use.operation} ${use.path}`) && --left === 0)
        void run.sleep(0).then(() => settle(use));
    };
    for (const volume of machine.volumes) volume.watchers.add(watch);
    void run.during(WAIT_MS).then(() => settle());
  });
}

/** Resolves to the first thing that `watch` finds, or to undefined if there is none in time. */
function atEvent<Found>(
  { run }: FaultContext,
  watch: (found: (what: Found) => void) => Observer,
): Promise<Found | undefined> {
  return new Promise<Found | undefined>((resolve) => {
    const observer = watch(resolve);
    run.observers.push(observer);
    void run.during(2 * WAIT_MS).then(() => {
      run.observers.splice(run.observers.indexOf(observer), 1);
      resolve(undefined);
    });
  });
}

/** Resolves when a node has got a command of the SCM that passes the test. */
export function atCommand(
  context: FaultContext,
  test: (command: DatanodeCommand) => boolean,
  only?: Machine,
): Promise<Machine | undefined> {
  return atEvent(context, (found) => ({
    onCall(from, { method }, reply) {
      if (method !== 'heartbeat' || from === undefined || from.isClone) return;
      if (only !== undefined && from !== only) return;
      const look = (result: unknown): void => {
        if ((result as HeartbeatReply).commands.some(test))
          void context.run.sleep(0).then(() => found(from));
      };
      // The datanode gets the failure.
      reply.then(look, () => undefined);
    },
  }));
}

/** Resolves to the first member that applies a group of several keys, before it can reply. */
export function atGroup(context: FaultContext): Promise<Machine | undefined> {
  return atEvent(context, (found) => ({
    onCommand(machine, _service, logged) {
      if (keysOf(logged).length > 1 && !machine.isClone) found(machine);
      return undefined;
    },
  }));
}

/** Resolves when a call of this method leaves, or when it has been answered. */
export async function atCall(
  context: FaultContext,
  method: string,
  moment: 'sent' | 'answered',
): Promise<boolean> {
  const isSeen = await atEvent<true>(context, (found) => ({
    onCall(_from, request, reply) {
      if (request.method !== method) return;
      const tell = () => context.run.sleep(0).then(() => found(true));
      // The caller gets the failure.
      void (moment === 'sent' ? tell() : reply.then(tell, () => undefined));
    },
  }));
  return isSeen === true;
}
