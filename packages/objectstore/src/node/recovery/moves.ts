/**
 * Lets nodes start at new addresses. The members of the OM and the SCM are changed through their
 * logs, which needs a leader, and so connections between nodes that the logs know by their old
 * addresses. Until the logs have the new ones, each connection to an old address goes to the new.
 */
import type { RpcTransport } from 'kontiki';
import { formatAddress, PORTS_PER_NODE, parseAddress } from '../../model/address.js';
import { StoreError } from '../../model/errors.js';
import { type StoreRuntime, transportOf } from '../../rpc/transport.js';
import type { NodeRecord } from '../startup/node-record.js';

/** New addresses by old ones. */
export type Moves = Readonly<Record<string, string>>;

const canonical = (text: string): string => formatAddress(parseAddress(text.trim()));

function overlap(a: string, b: string): boolean {
  const one = parseAddress(a);
  const other = parseAddress(b);
  return one.host === other.host && Math.abs(one.port - other.port) < PORTS_PER_NODE;
}

type Move = readonly [from: string, to: string];

function checkPorts(all: readonly Move[]): void {
  for (const [n, [, to]] of all.entries()) {
    const clash = all.find(
      ([from, other], m) => overlap(from, to) || (m < n && overlap(other, to)),
    );
    if (clash === undefined) continue;
    throw new StoreError(
      'InvalidConfiguration',
      `the new address ${to} shares ports with ${clash.join('=')} in --moved. Leave out ` +
        'the pairs of earlier moves, and give each node ports that no other pair names. To ' +
        'exchange addresses, move twice',
    );
  }
}

/**
 * The moves that are not complete, for a node that starts at `address`. A pair whose new address
 * the node knows has no effect, since another node may have the old one by now. The others count
 * all or not at all, since the node's file may lack a member that has joined only a moment ago.
 */
export function pendingMoves(
  stored: NodeRecord,
  address: string,
  given: Moves = {},
): Moves | undefined {
  const all = Object.entries(given).map(([from, to]): Move => [canonical(from), canonical(to)]);
  checkPorts(all);
  const groups = [stored.cluster?.om ?? [], stored.cluster?.scm ?? []];
  const known = [stored.address, ...groups.flat()];
  const isComplete = ([from, to]: Move): boolean =>
    known.includes(to) &&
    !(from === stored.address && to === address) &&
    groups.every((members) => members.includes(to) || !members.includes(from));
  const open = all.filter((move) => !isComplete(move));
  const isNews = open.some(([from]) => known.includes(from));
  return isNews ? { ...stored.moves, ...Object.fromEntries(open) } : stored.moves;
}

/** Whether a group still knows a member by an old address. */
export function hasOldMembers({ cluster, moves = {} }: NodeRecord): boolean {
  return [...(cluster?.om ?? []), ...(cluster?.scm ?? [])].some((one) => Object.hasOwn(moves, one));
}

/** Where members are now. A client does not follow the moves, so it is sent the new addresses. */
export function afterMoves({ moves = {} }: NodeRecord, members: readonly string[]): string[] {
  return [...new Set(members.map((one) => moves[one] ?? one))];
}

/** A runtime whose connections follow the moves that are pending when each is made. */
export function followingMoves(
  runtime: StoreRuntime,
  moves: () => Moves | undefined,
): StoreRuntime {
  const base = transportOf(runtime);
  const translate = (target: string): string => {
    const { host, port } = parseAddress(target);
    for (const [from, to] of Object.entries(moves() ?? {})) {
      const old = parseAddress(from);
      const next = parseAddress(to);
      const offset = port - old.port;
      if (host !== old.host || offset < 0 || offset >= PORTS_PER_NODE) continue;
      return formatAddress({ host: next.host, port: next.port + offset });
    }
    return target;
  };
  const transport: RpcTransport = {
    usesNodeTls: base.usesNodeTls === true,
    dataStreams: base.dataStreams,
    createChannel: (target, options) => base.createChannel(translate(target), options),
    createServer: (options) => base.createServer(options),
  };
  return { ...runtime, transport };
}
