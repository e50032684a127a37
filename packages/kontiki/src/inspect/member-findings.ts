import { isMisrouted, isOtherGroup } from '../protocol/misrouting.js';
import type { Finding } from './finding.js';
import { migrationFinding, stallFinding } from './reported.js';
import { bytesText } from './status.js';
import { isServing, type MemberView, silenceOf } from './survey.js';

const CLOCK_MAX_MS = 5_000;
const FREE_MIN_BYTES = 100 * 2 ** 20;
/** A disk is slow if the 99th percentile or the mean of its sync time exceeds these limits. */
const SYNC_P99_MAX_MS = 100;
const SYNC_MEAN_MAX_MS = 50;

const REROUTE =
  'make each host name and address point to the server with that id; members then reconnect';
const GET_ACCESS =
  'pass an administrator certificate with --tls-cert and --tls-key, or add yours to ' +
  'kontiki.access.administrators in the --conf of the servers, and send them SIGHUP';

function noReplyFinding(view: MemberView): Finding | undefined {
  const { peer, silence, reason = '', groups } = view;
  const base = { severity: 'error', member: peer.id } as const;
  const at = `${peer.id} at ${peer.address}`;
  switch (silence) {
    case undefined:
      return undefined;
    case 'unreachable':
      return {
        ...base,
        cause: 'unreachable',
        what: `${at} can't be reached: ${reason}`,
        next:
          `start ${peer.id}, or find out why it stopped: check the end of its log output, or run ` +
          'this command with `--storage DIR` on its machine',
      };
    case 'frozen':
      return {
        ...base,
        cause: 'frozen',
        what: `${at} accepts connections, but its process does not reply`,
        next:
          'check whether it is paused (SIGSTOP, a debugger) or blocked by a long computation; ' +
          'otherwise restart it',
      };
    case 'certificateExpired':
      return {
        ...base,
        cause: 'certificateExpired',
        what: `a certificate on the connection to ${at} has expired: ${reason}`,
        next: `renew the certificate of ${peer.id}, or the one passed with --tls-cert`,
      };
    case 'tls':
      return {
        ...base,
        cause: 'tls',
        what: `no secure connection to ${at}: ${reason}`,
        next:
          'compare --tls-ca, --tls-cert and --tls-key with the TLS settings of the server; ' +
          'for a server on Netty RPC, pass -D raft.rpc.type=NETTY',
      };
    case 'accessDenied':
      return {
        ...base,
        cause: 'accessDenied',
        what: `${at} denies access to this certificate: ${reason}`,
        next: GET_ACCESS,
      };
    case 'otherGroup': {
      const others = groups.length === 0 ? 'none' : groups.map(({ uuid }) => uuid).join(', ');
      return {
        ...base,
        cause: 'wrongGroup',
        what: `${at} does not serve this group; its groups: ${others}`,
        next: 'pass the right id with --raftGroup, or add the group to that server',
      };
    }
    case 'misrouted':
      return { ...base, cause: 'misrouted', what: `${at} is not there: ${reason}`, next: REROUTE };
    case 'error':
      return {
        ...base,
        cause: 'error',
        what: `${at} replies with an error: ${reason}`,
        next: 'check its log output for details',
      };
  }
}

/** The member shut its division down after a failure. */
function failureFinding({ peer, info }: MemberView): Finding | undefined {
  const failure = info?.diagnostics?.notes['failure'];
  if (failure === undefined) return undefined;
  const base = { severity: 'error', member: peer.id } as const;
  const what = `${peer.id} stopped serving the group: ${failure}`;
  if (/have different histories/.test(failure)) {
    const next = `choose the history to keep, then replace ${peer.id} or recover the group from it`;
    return { ...base, cause: 'splitGroup', what, next };
  }
  if (/ENOSPC|EDQUOT|no space|disk is full/i.test(failure)) {
    const next = `free disk space on ${peer.id}, then restart it`;
    return { ...base, cause: 'fullDisk', what, next };
  }
  if (/corrupt|unreadable|damage|checksum/i.test(failure)) {
    const next =
      `remove ${peer.id} from the group, empty its storage directory, start it with --join, and ` +
      'add it again: the others have its entries';
    return { ...base, cause: 'damagedLog', what, next };
  }
  return { ...base, cause: 'failed', what, next: `check its log output, then restart ${peer.id}` };
}

/** For a member whose state is a database, by the values of its diagnostics. */
export function databaseSpaceFinding(
  member: string,
  { freeBytes, copyBytes, isShortOfSpace }: Readonly<Record<string, number>>,
): Finding | undefined {
  if (freeBytes === undefined || copyBytes === undefined || freeBytes >= copyBytes)
    return undefined;
  const free = `${member} has ${bytesText(freeBytes)} of free space`;
  return {
    severity: isShortOfSpace === 1 ? 'error' : 'warning',
    member,
    cause: 'fullDisk',
    what:
      isShortOfSpace === 1
        ? `${free}, so the group refuses commands that add data`
        : `${free}, and needs ${bytesText(copyBytes)} to copy its database for a new member or ` +
          'an online backup',
    next: 'enlarge its volume, or delete rows',
  };
}

function diskFindings({ peer, info }: MemberView): Finding[] {
  const { values = {}, notes = {} } = info?.diagnostics ?? {};
  const findings: Finding[] = [];
  const base = { severity: 'warning', member: peer.id } as const;
  const free = values['freeBytes'];
  const ofDatabase = databaseSpaceFinding(peer.id, values);
  if (ofDatabase !== undefined && notes['failure'] === undefined) findings.push(ofDatabase);
  else if (free !== undefined && free < FREE_MIN_BYTES && notes['failure'] === undefined) {
    findings.push({
      ...base,
      cause: 'fullDisk',
      what: `the disk of ${peer.id} is nearly full: ${bytesText(free)} are free`,
      next: 'free disk space, or take a snapshot (`kontiki sh snapshot create`) to shrink the log',
    });
  }
  const count = values['sync.count'] ?? 0;
  const mean = count === 0 ? 0 : (values['sync.ms'] ?? 0) / count;
  const p99 = values['sync.p99Ms'] ?? 0;
  if (mean > SYNC_MEAN_MAX_MS || p99 > SYNC_P99_MAX_MS) {
    findings.push({
      ...base,
      cause: 'slowDisk',
      what:
        `the disk of ${peer.id} is slow: a write takes ${mean.toFixed(0)} ms on average` +
        // Values measured between two surveys have no percentiles.
        (p99 === 0 ? '' : `, 99th percentile ${p99.toFixed(0)} ms`),
      next: 'check what else uses the disk, or move raft.server.storage.dir to a faster one',
    });
  }
  return findings;
}

function clockFinding({ peer, info, askedAtMs }: MemberView): Finding | undefined {
  const theirs = info?.diagnostics?.values['wallTimeMs'];
  if (theirs === undefined || Math.abs(theirs - askedAtMs) <= CLOCK_MAX_MS) return undefined;
  const seconds = Math.round(Math.abs(theirs - askedAtMs) / 1000);
  const direction = theirs > askedAtMs ? 'ahead of' : 'behind';
  return {
    severity: 'warning',
    cause: 'clock',
    member: peer.id,
    what: `the clock of ${peer.id} is ${seconds} s ${direction} the local clock`,
    next: 'synchronize both with NTP: certificate checks and log timestamps depend on them',
  };
}

/** A member replies to us at one address, while its group tries in vain to reach it at another. */
function movedFinding(caller: MemberView, callee: MemberView): Finding | undefined {
  const { id, address } = callee.peer;
  const stored = caller.info?.group.peers.find((peer) => peer.id === id)?.address;
  if (stored === undefined || stored === address) return undefined;
  // A leader, or a follower with a leader, is reachable: our address is just a second route.
  const role = callee.info?.role;
  if (role?.leaderInfo !== undefined || role?.followerInfo?.leader.peer !== undefined) {
    return undefined;
  }
  return {
    severity: 'error',
    cause: 'mismatchedPeers',
    member: caller.peer.id,
    what: `${caller.peer.id} calls ${id} at ${stored}, but ${id} replies at ${address}`,
    next:
      'the addresses stored on disk override --peers: start the servers at those, or stop ' +
      'them all and run `kontiki storage move` on each directory',
  };
}

/** Peers that this member cannot reach, although they may reply to us. */
function linkFindings(member: MemberView, serving: ReadonlyMap<string, MemberView>): Finding[] {
  const { peer, info } = member;
  return Object.entries(info?.diagnostics?.notes ?? {}).flatMap(([name, reason]): Finding[] => {
    const other = name.startsWith('peer.') ? name.slice('peer.'.length) : '';
    if (other !== '' && isMisrouted(reason)) {
      const what = `${peer.id} reaches a different server than ${other}: ${reason}`;
      return [{ severity: 'error', cause: 'misrouted', member: peer.id, what, next: REROUTE }];
    }
    // A peer that is unreachable or has failed gets its own finding.
    const callee = serving.get(other);
    if (callee === undefined || isOtherGroup(reason)) return [];
    const moved = movedFinding(member, callee);
    if (moved !== undefined) return [moved];
    const isExpired = silenceOf(reason) === 'certificateExpired';
    return [
      {
        severity: 'error',
        cause: isExpired ? 'certificateExpired' : 'cutOff',
        member: peer.id,
        what: `${peer.id} cannot reach ${other}, which is reachable from here: ${reason}`,
        next: isExpired
          ? `renew the certificates of ${peer.id} and ${other}`
          : `check the connection from ${peer.id} to ${other}: firewall, DNS, TLS`,
      } as const,
    ];
  });
}

/** Problems of individual members. */
export function memberFindings(members: readonly MemberView[]): Finding[] {
  const serving = new Map(
    members.filter(({ info }) => isServing(info)).map((member) => [member.peer.id, member]),
  );
  return members.flatMap((member) =>
    [
      noReplyFinding(member),
      failureFinding(member),
      stallFinding(member),
      migrationFinding(member),
      clockFinding(member),
      ...diskFindings(member),
      ...linkFindings(member, serving),
    ].filter((finding) => finding !== undefined),
  );
}
