import type { WriteLoad } from './exactly-once/writers.js';

/** The faults and the load of a run. */
export interface Profile {
  /** Names in `SERVER_FAULTS`. Default: all that the system supports. */
  readonly serverFaults?: readonly string[];
  /** Servers are reached through proxies that delay, drop and reset. */
  readonly hasNetworkFaults: boolean;
  /** The longest pause between two faults. */
  readonly calmMaxMs: number;
  /** The number of client processes that read and write keys for the linearizability check. */
  readonly clientProcesses: number;
  readonly load: WriteLoad;
  /**
   * Some writes are large, and the I/O threads of the servers start and end every few seconds. Two
   * further groups make their leader add and remove connections.
   */
  readonly movesThreads?: boolean;
}

const LIGHT_LOAD: WriteLoad = {
  writers: [
    { kind: 'ordered', inFlight: 4 },
    { kind: 'unordered', inFlight: 2 },
  ],
  pauseMs: 100,
  mayFail: true,
};

export const PROFILES = {
  /** Every kind of fault, under a light load. */
  all: {
    hasNetworkFaults: true,
    calmMaxMs: 2_500,
    clientProcesses: 2,
    load: LIGHT_LOAD,
  },
  /** The faults of processes and connections, while connections move between threads. */
  threads: {
    serverFaults: ['leader killed', 'follower killed', 'frozen'],
    hasNetworkFaults: true,
    calmMaxMs: 8_000,
    clientProcesses: 2,
    load: LIGHT_LOAD,
    movesThreads: true,
  },
  /** Only kills, under maximum write load; no write may fail. */
  kill: {
    serverFaults: ['leader killed', 'follower killed'],
    hasNetworkFaults: false,
    calmMaxMs: 10_000,
    clientProcesses: 1,
    load: {
      writers: [
        { kind: 'ordered', inFlight: 48 },
        { kind: 'ordered', inFlight: 8 },
        { kind: 'unordered', inFlight: 16 },
        { kind: 'unordered', inFlight: 4 },
      ],
      pauseMs: 0,
      mayFail: false,
    },
  },
} satisfies Record<string, Profile>;
