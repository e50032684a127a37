import { AssertionFailedError } from '../../common/errors.js';
import type { Logger, LogLevel } from '../../common/logger.js';
import { InvariantViolation } from './invariants/violation.js';

/** The behaviours that a run may reach, each with the server log line that reports it. */
const BEHAVIOURS: readonly (readonly [string, RegExp])[] = [
  ['first leader elected', /LEADER at term 1$/],
  ['another leader elected', /LEADER at term ([2-9]|\d\d)/],
  ['leader lost its majority', /LOST_MAJORITY_HEARTBEATS/],
  ['leader saw a higher term', /HIGHER_TERM/],
  ['leader stepped down after a pause', /JVM_PAUSE/],
  ['leadership transferred', /asked \S+ to take over: true|asked \S+ to take over: campaigns/],
  ['restarted with entries', /opened at term \d+ with entries/],
  ['restarted behind a snapshot', /opened at term .*, snapshot at/],
  ['restarted with a snapshot and no log', /with no entries, snapshot at/],
  ['snapshot taken', /took a snapshot/],
  ['snapshot sent', /sending the snapshot/],
  ['snapshot installed', /installed the snapshot/],
  ['snapshot installation broken off', /the snapshot .*(broken off|fail|given up)/],
  ['swap of the state machine directory repaired', /was being replaced/],
  ['torn record cut', /was not written completely/],
  ['empty segment deleted', /deleting the empty segment/],
  ['closed segment shorter than its name', /ends at entry \d+ already/],
  ['segment set aside', /is set aside/],
  ['log failed', /the log failed and accepts no more writes/],
  ['disk full', /ENOSPC/],
  ['no snapshot for a failure', /no snapshot/],
  ['peer silent', /no answer from/],
  ['peer back', /answers again/],
  ['process stood still', /the process was paused/],
  ['no leader for long', /there is no leader/],
  ['server left the group', /this server left the group/],
];

/** Behaviours that no server logs; the invariant checkers detect them. */
const SEEN = ['elected after a snapshot', 'conflict truncated', 'lease read served'] as const;
export type SeenBehaviour = (typeof SEEN)[number];

/** The names of all tracked behaviours. */
export const BEHAVIOUR_NAMES: readonly string[] = [...BEHAVIOURS.map(([name]) => name), ...SEEN];

/**
 * Records the behaviours that the log lines of simulated servers report, and forwards the lines. A
 * logged programming error is kept as a violation.
 */
export class BehaviourLogger implements Logger {
  readonly reached = new Map<string, number>();
  violation: InvariantViolation | undefined;
  readonly #next: Logger | undefined;

  constructor(next: Logger | undefined) {
    this.#next = next;
  }

  /** Counts one occurrence of a behaviour. */
  reach(name: string): void {
    this.reached.set(name, (this.reached.get(name) ?? 0) + 1);
  }

  isEnabled(level: LogLevel): boolean {
    return isReportedLevel(level) || this.#next?.isEnabled(level) === true;
  }

  log(level: LogLevel, message: string, fields?: Readonly<Record<string, unknown>>): void {
    if (this.#next?.isEnabled(level) === true) this.#next.log(level, message, fields);
    // Every start logs all settings.
    if (!isReportedLevel(level) || message.startsWith('raft.')) return;
    for (const [name, pattern] of BEHAVIOURS) {
      if (pattern.test(message)) this.reach(name);
    }
    const error = fields?.['error'];
    if (isProgrammingError(error)) {
      this.violation ??= new InvariantViolation('own acts', message, { cause: error });
    }
  }
}

function isReportedLevel(level: LogLevel): boolean {
  return level === 'info' || level === 'warn' || level === 'error';
}

/** Whether an error indicates a bug in the program rather than an injected fault. */
export function isProgrammingError(error: unknown): error is Error {
  if (!(error instanceof Error)) return false;
  return (
    error instanceof AssertionFailedError ||
    error instanceof TypeError ||
    error instanceof RangeError ||
    isProgrammingError(error.cause)
  );
}
