/**
 * Turns what the roles log into lines for an operator. Raft names members by their ids, and warns
 * in each group of each failed call, which happens at every start and stop of a healthy cluster.
 */

import {
  type Logger,
  type LogLevel,
  type Runtime,
  StateMachineFailedError,
  type Timer,
} from 'kontiki';
import { type LogEvent, logEvent, logEventOf } from '../../common/log-events.js';
import { messageOf } from '../../model/errors.js';

type Fields = Readonly<Record<string, unknown>> | undefined;

export interface NodeNames {
  addressOf(nodeId: string): string | undefined;
  /** Whether this node is still a member of the group, as in `group-0630EEEF9AF8`. */
  hasGroup(name: string): boolean;
}

/** A peer that fails for less than this is only starting, stopping or electing. */
const SILENCE_MS = 10_000;
/** A shorter pause of the process costs no leadership. */
const LONG_PAUSE_MS = 1000;

const UUID = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/.source;
const RAFT_LINE = new RegExp(`^(om|scm|datanode): ${UUID}: (?:${UUID}@(group-\\w+): )?(.*)$`, 's');
/** An id that is part of a path stays. */
const MEMBER = new RegExp(`(?<![\\w/.-])(${UUID})(?:@group-\\w+)?(?![\\w/-])`, 'g');

/**
 * The library's advice does not apply to a node. Its groups replace a member that has a new id, and
 * a datanode needs no help with a pipeline that has failed, or that it has not opened.
 */
function withoutAdvice(role: string, text: string, fields: Fields): string {
  const [event, error] = [logEventOf(fields), fields?.['error']];
  if (event?.code === 'advice-given') return event.problem;
  if (role !== 'datanode' || !(error instanceof StateMachineFailedError)) return text;
  return `closing, because applying entry ${error.logIndex} failed: ${messageOf(error.cause)}`;
}

interface Silence {
  /** The latest failure in each group. */
  readonly groups: Map<string, string>;
  readonly timer: Timer;
}

export class NodeLog implements Logger {
  /** Is set once the node knows who it is. */
  names: NodeNames | undefined;
  readonly #output: Logger;
  readonly #runtime: Runtime;
  readonly #silences = new Map<string, Silence>();
  #pauseLoggedMs = Number.NEGATIVE_INFINITY;
  #isClosed = false;

  constructor(output: Logger, runtime: Runtime) {
    this.#output = output;
    this.#runtime = runtime;
  }

  /** The end of a peer's silence is logged at `info`. */
  isEnabled(level: LogLevel): boolean {
    return level === 'info' || level === 'warn' || this.#output.isEnabled(level);
  }

  log(level: LogLevel, message: string, fields?: Fields): void {
    const [, role, group, text = ''] = RAFT_LINE.exec(message) ?? [];
    const pauseMs = fields?.['pauseMs'];
    const event = logEventOf(fields);
    if (role === undefined) this.#write(level, message, fields);
    // A node checks and moves its addresses itself.
    else if (event?.code === 'start-arguments-overridden') this.#write('debug', message, fields);
    else if (typeof pauseMs === 'number') this.#pause(text, pauseMs);
    else {
      const isPassing = group !== undefined && event !== undefined && this.#track(group, event);
      const where = role === 'datanode' && group ? `${role}: ${group}` : role;
      const own = withoutAdvice(role, text, fields);
      const line = `${where}: ${own}`;
      // The stack of the error would repeat the advice.
      const { error: _error, ...others } = fields ?? {};
      const kept = own === text ? fields : others;
      const located = event && logEvent({ ...event, nodeRole: role, group } as LogEvent, kept);
      this.#write(isPassing && level === 'warn' ? 'info' : level, line, located ?? kept);
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const { timer } of this.#silences.values()) timer.cancel();
    this.#silences.clear();
  }

  /** Each role measures the same pause. */
  #pause(text: string, pauseMs: number): void {
    const nowMs = this.#runtime.clock.nowMs();
    if (nowMs - pauseMs < this.#pauseLoggedMs) return;
    this.#pauseLoggedMs = nowMs;
    this.#write(pauseMs < LONG_PAUSE_MS ? 'info' : 'warn', text);
  }

  /** Follows which peers fail in which groups. Returns whether the line is of such a failure. */
  #track(group: string, event: LogEvent): boolean {
    if (event.code === 'peer-failed' && !this.#isClosed) {
      this.#silenceOf(event.peerId).groups.set(group, event.reason);
    }
    for (const [peerId, silence] of this.#silences) {
      const hasReplied = event.code === 'peer-replied' && event.peerId === peerId;
      // A follower calls nobody, so it would never see the peer reply.
      if (!hasReplied && event.code !== 'leader-followed') continue;
      silence.groups.delete(group);
      if (this.#failuresOf(silence).length === 0) this.#forget(peerId);
    }
    return event.code === 'peer-failed';
  }

  #silenceOf(peerId: string): Silence {
    const known = this.#silences.get(peerId);
    if (known !== undefined && this.#failuresOf(known).length > 0) return known;
    this.#forget(peerId);
    const report = (): void => {
      const [reason] = this.#failuresOf(silence);
      if (reason === undefined) this.#forget(peerId);
      else this.#write('warn', `${peerId} has not answered for ${SILENCE_MS / 1000} s: ${reason}`);
    };
    const silence = {
      groups: new Map(),
      timer: this.#runtime.timers.schedule(SILENCE_MS, report, true),
    };
    this.#silences.set(peerId, silence);
    return silence;
  }

  #failuresOf({ groups }: Silence): string[] {
    return [...groups].flatMap(([name, reason]) => (this.names?.hasGroup(name) ? [reason] : []));
  }

  #forget(peerId: string): void {
    this.#silences.get(peerId)?.timer.cancel();
    this.#silences.delete(peerId);
  }

  #write(level: LogLevel, message: string, fields?: Fields): void {
    if (level !== 'warn' && level !== 'error' && !this.#output.isEnabled(level)) return;
    const named = message.replace(
      MEMBER,
      (whole, id: string) => this.names?.addressOf(id) ?? whole,
    );
    this.#output.log(level, named, fields);
  }
}
