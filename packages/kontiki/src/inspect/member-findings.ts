import { isMisrouted, isOtherGroup } from '../protocol/misrouting.js';
import type { Finding } from './finding.js';
import { bytesText } from './status.js';
import { isServing, type MemberView, silenceOf } from './survey.js';

const CLOCK_MAX_MS = 5_000;
const FREE_MIN_BYTES = 100 * 2 ** 20;
/** A disk that needs longer for one sync in a hundred, or for all on the average, is slow. */
const SYNC_P99_MAX_MS = 100;
const SYNC_MEAN_MAX_MS = 50;

const REROUTE =
  'make each name and address lead to the server with that id; members reconnect by themselves';

function silentFinding(view: MemberView): Finding | undefined {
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
          `start ${peer.id}, or look why it ended: the end of its log says so, and ` +
          '`kontiki doctor --storage DIR` on its machine reads its files',
      };
    case 'frozen':
      return {
        ...base,
        cause: 'frozen',
        what: `${at} takes connections, but its process does not answer`,
        next:
          'see whether it is stopped (SIGSTOP, a debugger) or busy with one long computation; ' +
          'else start it anew',
      };
    case 'certificateExpired':
      return {
        ...base,
        cause: 'certificateExpired',
        what: `a certificate between here and ${at} has expired: ${reason}`,
        next: `renew the certificate of ${peer.id}, or the one that you gave by --tls-cert`,
      };
    case 'tls':
      return {
        ...base,
        cause: 'tls',
        what: `no secure connection to ${at}: ${reason}`,
        next: 'compare --tls-ca, --tls-cert and --tls-key with what the server was started with',
      };
    case 'accessDenied':
      return {
        ...base,
        cause: 'accessDenied',
        what: `${at} does not let this certificate look: ${reason}`,
        next:
          'give the certificate of an administrator by --tls-cert and --tls-key, or have ' +
          'kontiki.access.administrators name yours in the --conf of the servers, and send them ' +
          'SIGHUP',
      };
    case 'otherGroup': {
      const others = groups.length === 0 ? 'none' : groups.map(({ uuid }) => uuid).join(', ');
      return {
        ...base,
        cause: 'wrongGroup',
        what: `${at} does not serve this group; its groups: ${others}`,
        next: 'give the right id by --raftGroup, or add the group there',
      };
    }
    case 'misrouted':
      return { ...base, cause: 'misrouted', what: `${at} is not there: ${reason}`, next: REROUTE };
    case 'error':
      return {
        ...base,
        cause: 'error',
        what: `${at} answers with an error: ${reason}`,
        next: 'its log says more',
      };
  }
}

/** The group of the member closed itself there. */
function failureFinding({ peer, info }: MemberView): Finding | undefined {
  const failure = info?.diagnostics?.notes['failure'];
  if (failure === undefined) return undefined;
  const base = { severity: 'error', member: peer.id } as const;
  const what = `${peer.id} gave the group up: ${failure}`;
  if (/ENOSPC|EDQUOT|no space/i.test(failure)) {
    const next = `make room on the disk of ${peer.id}, then start it anew`;
    return { ...base, cause: 'fullDisk', what, next };
  }
  if (/corrupt|unreadable|damage|checksum/i.test(failure)) {
    const next =
      `remove ${peer.id} from the group, empty its storage directory, start it with --join, and ` +
      'add it again: the others have its entries';
    return { ...base, cause: 'damagedLog', what, next };
  }
  return { ...base, cause: 'failed', what, next: `its log says more; start ${peer.id} anew` };
}

function diskFindings({ peer, info }: MemberView): Finding[] {
  const { values = {}, notes = {} } = info?.diagnostics ?? {};
  const findings: Finding[] = [];
  const base = { severity: 'warning', member: peer.id } as const;
  const free = values['freeBytes'];
  if (free !== undefined && free < FREE_MIN_BYTES && notes['failure'] === undefined) {
    findings.push({
      ...base,
      cause: 'fullDisk',
      what: `the disk of ${peer.id} is nearly full: ${bytesText(free)} are free`,
      next: 'make room, or take a snapshot (`kontiki sh snapshot create`) so that the log shrinks',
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
        `the disk of ${peer.id} is slow: a write takes ${mean.toFixed(0)} ms on the average` +
        // What happened in the last moment has no percentiles.
        (p99 === 0 ? '' : `, one in a hundred ${p99.toFixed(0)} ms`),
      next: 'see what else uses the disk, and move raft.server.storage.dir to a faster one',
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
    what: `the clock of ${peer.id} is ${seconds} s ${direction} the one here`,
    next: 'set both by NTP: certificates are judged by these clocks, and logs are compared by them',
  };
}

/** A member answers here at another address than the one at which its group calls it in vain. */
function movedFinding(caller: MemberView, callee: MemberView): Finding | undefined {
  const { id, address } = callee.peer;
  const stored = caller.info?.group.peers.find((peer) => peer.id === id)?.address;
  if (stored === undefined || stored === address) return undefined;
  // One that leads or follows is reached by somebody: the address here is just another way to it.
  const role = callee.info?.role;
  if (role?.leaderInfo !== undefined || role?.followerInfo?.leader.peer !== undefined) {
    return undefined;
  }
  return {
    severity: 'error',
    cause: 'mismatchedPeers',
    member: caller.peer.id,
    what: `${caller.peer.id} calls ${id} at ${stored}, but ${id} answers at ${address}`,
    next:
      'the addresses stored on disk count, not --peers: start the servers at those, or stop ' +
      'them all and run `kontiki storage move` on each directory',
  };
}

/** Members that this one cannot reach, though they may answer us. */
function linkFindings(member: MemberView, answering: ReadonlyMap<string, MemberView>): Finding[] {
  const { peer, info } = member;
  return Object.entries(info?.diagnostics?.notes ?? {}).flatMap(([name, reason]): Finding[] => {
    const other = name.startsWith('peer.') ? name.slice('peer.'.length) : '';
    if (other !== '' && isMisrouted(reason)) {
      const what = `${peer.id} reaches another server than ${other}: ${reason}`;
      return [{ severity: 'error', cause: 'misrouted', member: peer.id, what, next: REROUTE }];
    }
    // Whoever answers nobody, or gave the group up, has a finding of its own.
    const callee = answering.get(other);
    if (callee === undefined || isOtherGroup(reason)) return [];
    const moved = movedFinding(member, callee);
    if (moved !== undefined) return [moved];
    const isExpired = silenceOf(reason) === 'certificateExpired';
    return [
      {
        severity: 'error',
        cause: isExpired ? 'certificateExpired' : 'cutOff',
        member: peer.id,
        what: `${peer.id} does not reach ${other}, which answers here: ${reason}`,
        next: isExpired
          ? `renew the certificates of ${peer.id} and ${other}`
          : `try the way from ${peer.id} to the address of ${other}: firewall, names, TLS`,
      } as const,
    ];
  });
}

/** What is wrong with single members. */
export function memberFindings(members: readonly MemberView[]): Finding[] {
  const answering = new Map(
    members.filter(({ info }) => isServing(info)).map((member) => [member.peer.id, member]),
  );
  return members.flatMap((member) =>
    [
      silentFinding(member),
      failureFinding(member),
      clockFinding(member),
      ...diskFindings(member),
      ...linkFindings(member, answering),
    ].filter((finding) => finding !== undefined),
  );
}
