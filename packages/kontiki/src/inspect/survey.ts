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

/** Why a member said nothing of the group. */
export type Silence =
  /** Nobody listens there, or the way is cut. */
  | 'unreachable'
  /** The connection is taken, and then nothing comes. */
  | 'frozen'
  | 'certificateExpired'
  | 'tls'
  /** It runs, but does not take our certificate for an administrator's. */
  | 'accessDenied'
  /** It serves, but not this group. */
  | 'otherGroup'
  /** Another server answers at its address. */
  | 'misrouted'
  | 'error';

/** What one member answered. */
export interface MemberView {
  readonly peer: RaftPeer;
  readonly info: GroupInfoReply | undefined;
  readonly silence: Silence | undefined;
  /** The error, in its own words. */
  readonly reason: string | undefined;
  /** The groups that it does serve, when it is another than was asked for. */
  readonly groups: readonly RaftGroupId[];
  /** Our wall clock in the middle of the call. */
  readonly askedAtMs: number;
}

/** One look at a group: every member was asked, those of Java included. */
export interface Survey {
  readonly groupId: RaftGroupId;
  readonly members: readonly MemberView[];
  /** Monotonic, for rates between two looks. */
  readonly atMs: number;
}

/**
 * The member that leads in the greatest term. Two lead in the same one when they were started with
 * different lists of members: it is the one with more followers then.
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
 * The newest configuration that a member tells: one set of members, or two while it changes. Empty
 * when nobody tells any.
 */
export function configurationOf(survey: Survey): readonly PeerSet[] {
  const leader = leaderOf(survey);
  const [newest] = survey.members
    .filter(({ info }) => setsOf(info).some(({ voters }) => voters.length > 0))
    .toSorted(
      (a, b) =>
        (b.info?.conf?.index ?? -1) - (a.info?.conf?.index ?? -1) ||
        // Started with different lists, they all have a first configuration.
        Number(b === leader) - Number(a === leader),
    );
  return setsOf(newest?.info);
}

function setsOf(info: MemberView['info']): readonly PeerSet[] {
  if (info === undefined) return [];
  const { conf, group } = info;
  // Some Java servers tell only who is in the group.
  if (conf === undefined) return [{ voters: group.peers, listeners: [] }];
  return conf.old === undefined ? [conf.cur] : [conf.cur, conf.old];
}

/** Whether a member answered, and has not given the group up. */
export function isServing(info: MemberView['info']): boolean {
  return info !== undefined && info.diagnostics?.notes['failure'] === undefined;
}

const EXPIRED = /certificate[ _]has[ _]expired|CERT_HAS_EXPIRED|certificate[ _]expired/i;
const TLS = /certificate|\bTLS\b|\bSSL\b|does not speak HTTP\/2|self.signed/i;
const TIMED_OUT = /time.?out|timed out|aborted|deadline|no answer within/i;

/** Some did not let us look: nobody can tell what is missing. */
export function isAccessDenied({ members }: Survey): boolean {
  return members.some(({ silence }) => silence === 'accessDenied');
}

/** What the text of an error says of the connection. */
export function silenceOf(
  text: string,
): Exclude<Silence, 'frozen' | 'accessDenied' | 'otherGroup' | 'misrouted'> {
  if (EXPIRED.test(text)) return 'certificateExpired';
  if (TLS.test(text)) return 'tls';
  return /ECONN|EHOST|ENET|ENOTFOUND|EAI_AGAIN|refused|reset|unreachable/.test(text)
    ? 'unreachable'
    : 'error';
}

/** Stands for the group until it is known. */
const SOME_GROUP = RaftGroupId.parse('00000000-0000-4000-8000-000000000000');

/** The id of the group; null when it was not given, and no member told any. */
export function groupOf({ groupId }: Survey): string | null {
  return groupId.equals(SOME_GROUP) ? null : groupId.uuid;
}

/** How a text about a group begins. */
export function headLine(group: string | null, leader: string | null): string {
  const name = group === null ? 'unknown group' : `group ${group}`;
  return escaped`${name}, ${leader === null ? 'no leader' : `leader ${leader}`}\n`;
}

/** Whom a {@link Surveyor} asks, and how it connects. */
export interface SurveyorOptions extends Pick<RaftClientOptions, 'properties' | 'logger' | 'tls'> {
  readonly peers: readonly RaftPeer[];
  /** May be left out when the members serve one group. */
  readonly groupId?: RaftGroupId | undefined;
  /** How long one member may take to reply. */
  readonly timeoutMs: number;
}

/** Asks members again and again over the same connections. */
export class Surveyor implements AsyncDisposable {
  readonly #client: RaftClient;
  #groupId: RaftGroupId | undefined;
  readonly #peers: readonly RaftPeer[];
  readonly #timeoutMs: number;

  constructor({ peers, groupId, timeoutMs, ...connection }: SurveyorOptions) {
    this.#groupId = groupId;
    this.#peers = peers;
    this.#timeoutMs = timeoutMs;
    this.#client = RaftClient.create({
      ...connection,
      group: createGroup(groupId ?? SOME_GROUP, peers),
      retryPolicy: NO_RETRY,
    });
  }

  /** Rejects with InvalidArgumentError when no group was given and the members serve several. */
  async look(): Promise<Survey> {
    const groupId = this.#groupId ?? (await this.#onlyGroup());
    // Who was silent may tell the next time.
    if (!groupId.equals(SOME_GROUP)) this.#groupId = groupId;
    const members = await Promise.all(this.#peers.map((peer) => this.#ask(peer, groupId)));
    return { groupId, members, atMs: performance.now() };
  }

  async #onlyGroup(): Promise<RaftGroupId> {
    const lists = await Promise.all(this.#peers.map(({ id }) => this.#groupsOf(id)));
    const groups = lists.flat();
    const found = [...new Map(groups.map((groupId) => [groupId.uuid, groupId])).values()];
    // Whoever asks why nobody answers is told so by the survey.
    if (found.length === 0) return SOME_GROUP;
    const only = found.find(
      (groupId) =>
        found.length === 1 ||
        // A member that serves nothing but another group was started with a wrong one.
        (lists.every(({ length }) => length <= 1) &&
          groups.filter((one) => one.equals(groupId)).length > this.#peers.length / 2),
    );
    if (only !== undefined) return only;
    const names = found.map(({ uuid }) => uuid).join(', ');
    throw new InvalidArgumentError(
      `the members serve several groups; name one by --raftGroup: ${names}`,
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#client.close();
  }

  async #ask(peer: RaftPeer, groupId: RaftGroupId): Promise<MemberView> {
    const fromMs = Date.now();
    const view = { peer, groups: [], info: undefined, silence: undefined, reason: undefined };
    try {
      const signal = AbortSignal.timeout(this.#timeoutMs);
      const info = await this.#client.groupManagement(peer.id).info(groupId, { signal });
      const { id } = info.role.self;
      // The given ids may mean nothing to the group: only that of a member can be wrong.
      if (id !== peer.id && info.group.peers.some((member) => member.id === peer.id)) {
        const reason = misroutedError(peer.id, id).message;
        return { ...view, silence: 'misrouted', reason, askedAtMs: fromMs };
      }
      return { ...view, info, askedAtMs: (fromMs + Date.now()) / 2 };
    } catch (thrown) {
      const failure = await this.#explain(peer, toError(thrown));
      return { ...view, ...failure, askedAtMs: fromMs };
    }
  }

  async #explain(
    peer: RaftPeer,
    error: Error,
  ): Promise<Pick<MemberView, 'silence' | 'reason' | 'groups'>> {
    const reason = wholeText(error);
    if (error instanceof GroupMismatchException) {
      return { silence: 'otherGroup', reason, groups: await this.#groupsOf(peer.id) };
    }
    if (error instanceof AccessDeniedException) {
      return { silence: 'accessDenied', reason: error.message, groups: [] };
    }
    const silence = silenceOf(reason);
    // Whoever stands still gives no answer to the first words of TLS or HTTP/2 either.
    if (silence !== 'certificateExpired' && TIMED_OUT.test(reason)) {
      const isOpen = await accepts(adminAddressOf(peer), this.#timeoutMs);
      return { silence: isOpen ? 'frozen' : 'unreachable', reason, groups: [] };
    }
    return { silence, reason, groups: [] };
  }

  async #groupsOf(peerId: RaftPeerId): Promise<readonly RaftGroupId[]> {
    try {
      const signal = AbortSignal.timeout(this.#timeoutMs);
      return (await this.#client.groupManagement(peerId).list({ signal })).groupIds;
    } catch {
      // It is known already that something is wrong with it; this would only have named the groups.
      return [];
    }
  }
}

/** The message, and those of its causes: the reason is often the last of them. */
function wholeText(error: Error): string {
  const texts: string[] = [];
  for (let one: unknown = error; one instanceof Error && texts.length < 5; one = one.cause) {
    const { message, code } = one as NodeJS.ErrnoException;
    const isTold = (text: string) =>
      text.includes(message) || (code != null && text.includes(code));
    if (!texts.some(isTold)) texts.push(message);
  }
  return texts.join(': ').replace(/\s*\n\s*/g, '; ');
}

/** Whether the system at an address takes connections, whatever its program does. */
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
