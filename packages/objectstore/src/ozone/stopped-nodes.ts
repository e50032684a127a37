/**
 * Finds datanodes that have stopped, before the SCM does. Ozone's streaming writer gives up for
 * good if the first member of a new block's pipeline refuses its connection.
 */
import { connect } from 'node:net';
import type { Runtime } from 'kontiki';
import { dial } from 'kontiki/internal';
import { addressOf, parseAddress } from '../model/address.js';
import type { NodeRef } from '../model/blocks.js';

const FRESH_MS = 1000;
const PROBE_TIMEOUT_MS = 500;
const MAX_NODES = 1000;

/** True only if the node's machine says that nothing listens: silence may be mere overload. */
export function refusesConnections({ address }: NodeRef): Promise<boolean> {
  const target = parseAddress(addressOf(address, 'datanodeRead'));
  const socket = dial(target, (to) => connect({ ...to, timeout: PROBE_TIMEOUT_MS }));
  return new Promise<boolean>((resolve) => {
    socket.on('connect', () => {
      resolve(false);
      // Closing with the greeting unread would reset the connection, which the datanode logs.
      socket.resume().end();
    });
    socket.on('timeout', () => {
      resolve(false);
      socket.destroy();
    });
    socket.on('error', (error: NodeJS.ErrnoException) => resolve(error.code === 'ECONNREFUSED'));
  });
}

export class StoppedNodes {
  readonly #clock: Runtime['clock'];
  readonly #probe: typeof refusesConnections;
  readonly #probes = new Map<string, { isStopped: Promise<boolean>; atMs: number }>();

  constructor(clock: Runtime['clock'], probe: typeof refusesConnections) {
    this.#clock = clock;
    this.#probe = probe;
  }

  /** The ids of those that have stopped. `isForced`: a writer has just failed. */
  async among(nodes: readonly NodeRef[], isForced = false): Promise<string[]> {
    const isStopped = await Promise.all(nodes.map((node) => this.#isStopped(node, isForced)));
    return nodes.filter((_, index) => isStopped[index]).map(({ id }) => id);
  }

  #isStopped(node: NodeRef, isForced: boolean): Promise<boolean> {
    const atMs = this.#clock.nowMs();
    const known = this.#probes.get(node.address);
    if (known !== undefined && !isForced && atMs - known.atMs < FRESH_MS) return known.isStopped;
    if (this.#probes.size >= MAX_NODES) this.#probes.clear();
    const isStopped = this.#probe(node);
    this.#probes.set(node.address, { isStopped, atMs });
    return isStopped;
  }
}
