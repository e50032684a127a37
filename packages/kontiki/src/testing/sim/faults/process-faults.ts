import type { Fault } from './fault.js';

const HOUR_MS = 3_600_000;

export const PROCESS_FAULTS = {
  kill: {
    expected:
      'The process dies and its files stay as they are. It restarts with all that it promised.',
    begin: ({ target }) => {
      if (!target.isUp) return false;
      target.kill();
      return () => target.start();
    },
  },
  powerLoss: {
    expected: 'Some or all unsynced data is lost; all acknowledged data survives.',
    begin: ({ target }) => {
      if (!target.isUp) return false;
      target.losePower();
      return () => target.start();
    },
  },
  blackout: {
    expected: 'All servers lose power at the same moment; all acknowledged data survives.',
    begin: ({ cluster }) => {
      const members = cluster.members.filter(({ isUp }) => isUp);
      for (const member of members) member.losePower();
      return () => {
        for (const member of members) member.start();
      };
    },
  },
  restart: {
    expected: 'A graceful shutdown loses nothing, and every pending request gets a reply.',
    begin: ({ target }) => {
      if (!target.isUp) return false;
      target.stopLater();
      return () => target.start();
    },
  },
  freeze: {
    expected:
      'A paused process resumes with late timers and old messages. A paused leader serves no ' +
      'read under an expired lease.',
    begin: ({ target }) => {
      const { process } = target;
      if (process === undefined || process.isFrozen) return false;
      process.freeze();
      return () => process.thaw();
    },
  },
  clockJump: {
    expected: 'The wall clock jumps by up to an hour. Only displayed times depend on it.',
    begin: ({ target: { process }, random }) => {
      if (process === undefined) return false;
      process.wallShiftMs += random.below(2 * HOUR_MS) - HOUR_MS;
      return undefined;
    },
  },
  clientCrash: {
    expected:
      'A client dies with all its calls. Requests in flight may be executed; servers leak ' +
      'nothing for them.',
    begin: ({ cluster, random }) => {
      random.pick(cluster.clients)?.crash();
      return undefined;
    },
  },
} satisfies Record<string, Fault>;
