import { StatusCode, type TlsOptions } from 'kontiki';
import type { ReplaceableChannel } from 'kontiki/internal';
import * as v from 'valibot';
import { addressOf } from '../../model/address.js';
import type { NodeRef } from '../../model/blocks.js';
import { isUnknownMethod } from '../../rpc/api/upgrade.js';
import { Connections } from '../../rpc/control/connections.js';
import { isMisdirected, PADDING, PING } from '../../rpc/control/control-protocol.js';
import { parser } from '../../rpc/control/parse.js';
import { NodeChannels, type NodeChannelsOptions } from '../../rpc/node-channels.js';
import { CONTROL_LIMITS } from '../../rpc/transport.js';
import { MAX_TEXT_LENGTH, type ProbedPort } from './link.js';

/** The argument of the method `probeLink`, and its result. */
export interface LinkReport {
  readonly node: NodeRef;
  /** See `encodeLinks`. */
  readonly links: string;
  readonly isPreferred: boolean;
  /** How late the sender's timers have recently been. */
  readonly lagMs: number;
  /** The sender shares a group with the receiver, and wants to be probed in turn. */
  readonly isPartner: boolean;
}

export const parseReport = parser<LinkReport>(
  v.object({
    node: v.object({
      id: v.pipe(v.string(), v.uuid()),
      address: v.pipe(v.string(), v.maxLength(300)),
    }),
    links: v.pipe(v.string(), v.maxLength(MAX_TEXT_LENGTH)),
    isPreferred: v.boolean(),
    lagMs: v.pipe(v.number(), v.minValue(0)),
    isPartner: v.boolean(),
  }),
);

const TIMEOUT_MS = 2000;
const BULKY_PADDING = PADDING.repeat(7);
/** No server has this method, so every release replies that it is not implemented. */
const RAFT_PROBE_PATH = '/kontiki.objectstore.v1.Link/probe';
const NOTHING = new Uint8Array(0);

/**
 * Sends probes, each kind on a connection of its own. A lost large packet holds up all that follows
 * it on its connection, and so does a queue of requests. No method rejects: a probe that fails in
 * any way has had no reply.
 */
export class LinkProbes {
  readonly #small: Connections;
  readonly #large: Connections;
  readonly #channels: NodeChannels;
  readonly #raftPorts = new Map<string, Map<ProbedPort, ReplaceableChannel>>();

  constructor({ tls, runtime: { observeCall: _, ...runtime } }: NodeChannelsOptions) {
    this.#small = new Connections({ tls, runtime, isNode: true });
    this.#large = new Connections({ tls, runtime, isNode: true });
    this.#channels = new NodeChannels({ tls, runtime }, CONTROL_LIMITS);
  }

  /** Resolves to the peer's report, or to whether it has replied without one, as 0.4.0 does. */
  async exchange(peer: NodeRef, clusterId: string, own: LinkReport): Promise<LinkReport | boolean> {
    const request = { ...PING, clusterId, nodeId: peer.id, method: 'probeLink', args: own };
    try {
      const report = parseReport(await this.#small.send(peer.address, request, TIMEOUT_MS));
      return report.node.id === peer.id && report;
    } catch (error) {
      // The other probes cannot tell that their connections lead to the wrong node too.
      if (isMisdirected(error)) await this.forget(peer);
      return isUnknownMethod(error);
    }
  }

  /** Resolves to whether the peer has replied. */
  sendLarge({ address }: NodeRef, isBulky: boolean): Promise<boolean> {
    const request = { ...PING, args: isBulky ? BULKY_PADDING : PADDING };
    return this.#large.send(address, request, TIMEOUT_MS).then(() => true, isUnknownMethod);
  }

  /** Resolves to whether a server has replied at that port. */
  knock({ address }: NodeRef, port: ProbedPort): Promise<boolean> {
    const ports = this.#raftPorts.get(address) ?? new Map<ProbedPort, ReplaceableChannel>();
    const channel = ports.get(port) ?? this.#channels.open(addressOf(address, port));
    this.#raftPorts.set(address, ports.set(port, channel));
    const { generation } = channel;
    return new Promise((resolve) => {
      channel.call(RAFT_PROBE_PATH, NOTHING, { timeoutMs: TIMEOUT_MS }, ({ code }) => {
        const isLate = code === StatusCode.DEADLINE_EXCEEDED;
        if (isLate && generation === channel.generation) channel.retire();
        resolve(code === StatusCode.UNIMPLEMENTED);
      });
    });
  }

  async forget({ address }: NodeRef): Promise<void> {
    const channels = [...(this.#raftPorts.get(address)?.values() ?? [])];
    this.#raftPorts.delete(address);
    const released = channels.map((channel) => this.#channels.release(channel));
    await Promise.all([this.#small.forget(address), this.#large.forget(address), ...released]);
  }

  updateTls(tls: TlsOptions): void {
    for (const part of [this.#small, this.#large, this.#channels]) part.updateTls(tls);
  }

  async close(): Promise<void> {
    await Promise.all([this.#small.close(), this.#large.close(), this.#channels.close()]);
  }
}
