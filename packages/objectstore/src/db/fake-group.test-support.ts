import type { NodeRef } from '../model/blocks.js';
import { StoreError } from '../model/errors.js';
import { GroupLeader } from './group-leader.js';
import { RELEASE_LEVEL } from './levels.js';
import { loggerInto, ManualRuntime } from './manual-runtime.test-support.js';
import type { Probe } from './member-probes.js';
import type { Roster } from './roster.js';

/** A member's id is one letter. */
export const nodeOf = (id: string): NodeRef => ({ id, address: `${id}:1` });
export const DOWN = new StoreError('Unavailable', 'it is down');
/** How a member of 0.1.0 answers a probe. */
export const UNKNOWN_CALL = new StoreError('NotSupported', 'no such method');

/** The leadership of the member `a`, with stand-ins for Raft and for the other members. */
export class FakeGroup {
  readonly runtime = new ManualRuntime();
  readonly log: string[] = [];
  readonly leader: GroupLeader;
  /** By member, how its reply differs from that of a healthy one. */
  readonly replies: Record<string, Partial<Probe> | Error> = {};
  /** By member, how long it takes to reply. */
  readonly delaysMs: Record<string, number> = {};
  /** By member, its last log entry. Default: the commit index. */
  readonly matchIndices: Record<string, number> = {};
  /** By member, how long it has not answered a heartbeat. */
  readonly silencesMs: Record<string, number> = {};
  /** The members that were probed, in order. */
  probed = '';
  /** Each roster that was set, as `voters/listeners`. */
  readonly changes: string[] = [];
  /** While it is set, every change of the roster fails with it. */
  refusal: Error | undefined;
  roster: Roster;
  commitIndex = 10;
  storedLevel = 2;

  constructor(voters: string, listeners = '') {
    this.roster = { voters: [...voters].map(nodeOf), listeners: [...listeners].map(nodeOf) };
    const group = this;
    const ids = () => [...this.roster.voters, ...this.roster.listeners].map(({ id }) => id);
    const division = {
      get commitIndex() {
        return group.commitIndex;
      },
      get followerIndices() {
        return ids().map((id) => ({
          peerId: id,
          matchIndex: group.matchIndices[id] ?? group.commitIndex,
        }));
      },
      get roleInfo() {
        const followers = ids().map((id) => ({
          peer: { id },
          lastRpcElapsedMs: group.silencesMs[id],
        }));
        return { leaderInfo: { followers } };
      },
    };
    this.leader = new GroupLeader({
      name: 'om',
      context: {
        node: nodeOf('a'),
        clusterId: 'cluster',
        runtime: this.runtime as never,
        logger: loggerInto(this.log),
        connections: { send: (address) => this.#send(address.charAt(0)) },
      },
      member: {
        get roster() {
          return group.roster;
        },
        setRoster: async (_, next) => this.#setRoster(next),
      },
      division: division as never,
      own: () => this.#replyOf('a'),
      storedLevel: () => this.storedLevel,
    });
  }

  #setRoster(next: Roster): void {
    if (this.refusal !== undefined) throw this.refusal;
    const idsOf = (members: readonly NodeRef[]) => members.map(({ id }) => id).join('');
    this.roster = next;
    this.changes.push(`${idsOf(next.voters)}/${idsOf(next.listeners)}`);
  }

  async #send(id: string): Promise<Probe> {
    this.probed += id;
    const delayMs = this.delaysMs[id];
    if (delayMs !== undefined) {
      await new Promise<void>((resolve) => this.runtime.timers.schedule(delayMs, resolve));
    }
    return this.#replyOf(id);
  }

  #replyOf(nodeId: string): Probe {
    const reply = this.replies[nodeId];
    if (reply instanceof Error) throw reply;
    return {
      nodeId,
      level: RELEASE_LEVEL,
      wallTimeMs: 0,
      appliedIndex: this.commitIndex,
      ...reply,
    };
  }
}
