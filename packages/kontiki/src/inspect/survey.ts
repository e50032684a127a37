import { connect } from 'node:net';
import { RaftClient, type RaftClientOptions } from '../client/index.js';
import { InvalidArgumentError, toError } from '../common/errors.js';
import { escaped } from '../common/printable.js';
import type { PeerSet } from '../protocol/configuration.js';
import { AccessDeniedException, GroupMismatchException } from '../protocol/exceptions.js';
import { createGroup } from '../protocol/group.js';
import { RaftGroupId, type RaftPeerId } from '../protocol/ids.js';
import { misroutedError } from '../protocol/misrouting.js';
import { adminAddressOf, type RaftPeer } from '../protocol/peer.js';
import type { GroupInfoReply } from '../protocol/requests.js';
import { NO_RETRY } from '../protocol/retry/simple-policies.js';

/** Why a member returned no information about the group. */
export type UnavailableReason =
  /** Nothing listens at the address, or the network path is down. */
  | 'unreachable'
  /** The connection is accepted, but no reply arrives. */
  | 'frozen'
  | 'certificateExpired'
  | 'tls'
  /** The server runs, but our certificate is not an administrator's. */
  | 'accessDenied'
  /** The server runs, but does not serve this group. */
  | 'otherGroup'
  /** A different server replies at the member's address. */
  | 'misrouted'
  | 'error';

/** One member's reply, or the reason why there was none. */
export interface MemberView {
  readonly peer: RaftPeer;
  readonly info: GroupInfoReply | undefined;
  readonly silence: UnavailableReason | undefined;
  /** The error message, including its causes. */
  readonly reason: string | undefined;
  /** The groups that the server does serve, if `silence` is `otherGroup`. */
  readonly groups: readonly RaftGroupId[];
  /** The local wall-clock time at the midpoint of the call. */
  readonly askedAtMs: number;
}

/** The result of querying every member of a group once, Ratis servers included. */
export interface Survey {
  readonly groupId: RaftGroupId;
  readonly members: readonly MemberView[];
  /** Monotonic time of the survey, for rates between two surveys. */
  readonly atMs: number;
}

/**
 * The leader with the highest term. Members started with different peer lists can elect two leaders
 * in one term; then the one with more followers is chosen.
 */
export function leaderOf({ members }: Survey): MemberView | undefined {
  const termOf = ({ info }: MemberView) => info?.role.leaderInfo?.term ?? -1;
  const followersOf = ({ peer }: MemberView) =>
    members.filter(({ info }) => info?.role.followerInfo?.leader.peer?.id === peer.id).length;
  const [leader] = members
    .filter((member) => termOf(member) >= 0)
    .sort((a, b) => termOf(b) - termOf(a) || followersOf(b) - followersOf(a));
  return leader;
}

/**
 * The newest configuration that any member reports: one peer set, or two during a change. Empty if
 * no member reports one.
 */
export function configurationOf(survey: Survey): readonly PeerSet[] {
  const leader = leaderOf(survey);
  const [newest] = survey.members
    .filter(({ info }) => setsOf(info).some(({ voters }) => voters.length > 0))
    .toSorted(
      (a, b) =>
        (b.info?.conf?.index ?? -1) - (a.info?.conf?.index ?? -1) ||
        // Members started with different peer lists have the same index: prefer the leader.
        Number(b === leader) - Number(a === leader),
    );
  return setsOf(newest?.info);
}

function setsOf(info: MemberView['info']): readonly PeerSet[] {
  if (info === undefined) return [];
  const { conf, group } = info;
  // Some Ratis servers report only the peers of the group.
  if (conf === undefined) return [{ voters: group.peers, listeners: [] }];
  return conf.old === undefined ? [conf.cur] : [conf.cur, conf.old];
}

/** The view of the same member in another survey, which may have other members. */
export function sameMember(survey: Survey, { peer }: MemberView): MemberView | undefined {
  return survey.members.find((member) => member.peer.id === peer.id);
}

/** Whether a member replied and its division has not failed. */
export function isServing(info: MemberView['info']): boolean {
  return info !== undefined && info.diagnostics?.notes['failure'] === undefined;
}

const EXPIRED = /certificate[ _]has[ _]expired|CERT_HAS_EXPIRED|certificate[ _]expired/i;
const TLS = /certificate|\bTLS\b|\bSSL\b|does not speak HTTP\/2|self.signed/i;
const TIMED_OUT = /time.?out|timed out|aborted|deadline|no answer within/i;

/** Whether any member denied access, in which case the survey is incomplete. */
export function isAccessDenied({ members }: Survey): boolean {
  return members.some(({ silence }) => silence === 'accessDenied');
}

/** Classifies a connection failure by its error message. */
export function silenceOf(
  text: string,
): Exclude<UnavailableReason, 'frozen' | 'accessDenied' | 'otherGroup' | 'misrouted'> {
  if (EXPIRED.test(text)) return 'certificateExpired';
  if (TLS.test(text)) return 'tls';
  return /ECONN|EHOST|ENET|ENOTFOUND|EAI_AGAIN|refused|reset|unreachable/.test(text)
    ? 'unreachable'
    : 'error';
}

/** Placeholder until the group id is known. */
const SOME_GROUP = RaftGroupId.parse('00000000-0000-4000-8000-000000000000');

/** The group id; null if none was given and no member reported one. */
export function groupOf({ groupId }: Survey): string | null {
  return groupId.equals(SOME_GROUP) ? null : groupId.uuid;
}

/** The first line of a report on a group. */
export function headLine(group: string | null, leader: string | null): string {
  const name = group === null ? 'unknown group' : `group ${group}`;
  return escaped`${name}, ${leader === null ? 'no leader' : `leader ${leader}`}\n`;
}

/** The peers that a {@link Surveyor} queries, and how it connects to them. */
export interface SurveyorOptions extends Pick<RaftClientOptions, 'properties' | 'logger' | 'tls'> {
  readonly peers: readonly RaftPeer[];
  /** May be left out when the members serve one group. */
  readonly groupId?: RaftGroupId | undefined;
  /** How long one member may take to reply. */
  readonly timeoutMs: number;
}

/** Queries the members of a group repeatedly, reusing its connections. */
export class Surveyor implements AsyncDisposable {
  readonly #prober: Prober;
  #groupId: RaftGroupId | undefined;
  readonly #peers: readonly RaftPeer[];

  constructor(options: SurveyorOptions) {
    this.#groupId = options.groupId;
    this.#peers = options.peers;
    this.#prober = new Prober(options);
  }

  /**
   * Queries every member once. Rejects with InvalidArgumentError if no group was given and the
   * members serve several.
   */
  async survey(): Promise<Survey> {
    const groupId = this.#groupId ?? (await this.#onlyGroup());
    // If no member named the group, discovery runs again next time.
    if (!groupId.equals(SOME_GROUP)) this.#groupId = groupId;
    const members = await Promise.all(this.#peers.map((peer) => this.#prober.ask(peer, groupId)));
    return { groupId, members, atMs: performance.now() };
  }

  async #onlyGroup(): Promise<RaftGroupId> {
    const lists = await Promise.all(this.#peers.map(({ id }) => this.#prober.groupsOf(id)));
    const groups = lists.flat();
    const found = [...new Map(groups.map((groupId) => [groupId.uuid, groupId])).values()];
    // The survey itself reports why no member replied.
    if (found.length === 0) return SOME_GROUP;
    const only = found.find(
      (groupId) =>
        found.length === 1 ||
        // A minority that serves only another group was started with the wrong group id.
        (lists.every(({ length }) => length <= 1) &&
          groups.filter((one) => one.equals(groupId)).length > this.#peers.length / 2),
    );
    if (only !== undefined) return only;
    const names = found.map(({ uuid }) => uuid).join(', ');
    throw new InvalidArgumentError(
      `the members serve several groups; choose one with --raftGroup: ${names}`,
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#prober.close();
  }
}

/** Asks single servers about their groups, and explains why they do not reply. */
export class Prober {
  readonly #client: RaftClient;
  readonly #timeoutMs: number;

  constructor({ peers, groupId, timeoutMs, ...connection }: SurveyorOptions) {
    this.#timeoutMs = timeoutMs;
    this.#client = RaftClient.create({
      ...connection,
      group: createGroup(groupId ?? SOME_GROUP, peers),
      retryPolicy: NO_RETRY,
    });
  }

  close(): Promise<void> {
    return this.#client.close();
  }

  async ask(peer: RaftPeer, groupId: RaftGroupId): Promise<MemberView> {
    const fromMs = Date.now();
    const view = { peer, groups: [], info: undefined, silence: undefined, reason: undefined };
    try {
      const signal = AbortSignal.timeout(this.#timeoutMs);
      const info = await this.#client.groupManagement(peer.id).info(groupId, { signal });
      const { id } = info.role.self;
      // The given ids may be placeholders: only the id of an actual member can be misrouted.
      if (id !== peer.id && info.group.peers.some((member) => member.id === peer.id)) {
        const reason = misroutedError(peer.id, id).message;
        return { ...view, silence: 'misrouted', reason, askedAtMs: fromMs };
      }
      return { ...view, info, askedAtMs: (fromMs + Date.now()) / 2 };
    } catch (thrown) {
      const failure = await this.explain(peer, toError(thrown));
      return { ...view, ...failure, askedAtMs: fromMs };
    }
  }

  async explain(
    peer: RaftPeer,
    error: Error,
  ): Promise<Pick<MemberView, 'silence' | 'reason' | 'groups'>> {
    const reason = messageWithCauses(error);
    if (error instanceof GroupMismatchException) {
      return { silence: 'otherGroup', reason, groups: await this.groupsOf(peer.id) };
    }
    if (error instanceof AccessDeniedException) {
      return { silence: 'accessDenied', reason: error.message, groups: [] };
    }
    const silence = silenceOf(reason);
    // A paused process does not complete the TLS or HTTP/2 handshake either.
    if (silence !== 'certificateExpired' && TIMED_OUT.test(reason)) {
      const isOpen = await accepts(adminAddressOf(peer), this.#timeoutMs);
      return { silence: isOpen ? 'frozen' : 'unreachable', reason, groups: [] };
    }
    return { silence, reason, groups: [] };
  }

  async list(peerId: RaftPeerId): Promise<readonly RaftGroupId[]> {
    const signal = AbortSignal.timeout(this.#timeoutMs);
    return (await this.#client.groupManagement(peerId).list({ signal })).groupIds;
  }

  async groupsOf(peerId: RaftPeerId): Promise<readonly RaftGroupId[]> {
    try {
      return await this.list(peerId);
    } catch {
      // The member's failure is reported elsewhere; this call only adds the group ids.
      return [];
    }
  }
}

/** The message of an error and of its causes; the last cause is often the real reason. */
function messageWithCauses(error: Error): string {
  const texts: string[] = [];
  for (let one: unknown = error; one instanceof Error && texts.length < 5; one = one.cause) {
    const { message, code } = one as NodeJS.ErrnoException;
    const isIncluded = (text: string) =>
      text.includes(message) || (code != null && text.includes(code));
    if (!texts.some(isIncluded)) texts.push(message);
  }
  return texts.join(': ').replace(/\s*\n\s*/g, '; ');
}

/** Whether the address accepts TCP connections, even if the process behind it is paused. */
function accepts(address: string, timeoutMs: number): Promise<boolean> {
  const at = address.lastIndexOf(':');
  const host = address.slice(0, at).replace(/^\[|\]$/g, '');
  return new Promise((resolve) => {
    const socket = connect({ host, port: Number(address.slice(at + 1)), timeout: timeoutMs });
    const end = (isOpen: boolean) => {
      socket.destroy();
      resolve(isOpen);
    };
    socket.once('connect', () => end(true));
    socket.once('error', () => end(false));
    socket.once('timeout', () => end(false));
  });
}
