import { getHeapStatistics } from 'node:v8';
import { InvalidArgumentError } from '../common/errors.js';
import { type OptionTypesOf, requireOptions } from '../common/option-checks.js';
import type { Program } from '../typed/program.js';
import type { SqlLimits } from './types.js';

const TYPES: OptionTypesOf<SqlLimits> = {
  rows: 'number',
  bytes: 'number',
  queryMs: 'number',
  slowQueryMs: 'number',
};
const LIMIT_MAX = 2 ** 31 - 1;
const DEFAULTS = { rows: 1_000_000, bytes: 64 * 2 ** 20, queryMs: 1000, slowQueryMs: 25_000 };
/** A result is in memory as rows, as text and as a message, and other calls need memory too. */
const HEAP_SHARE = 1 / 8;

/** The limits of one definition on this member. */
export interface Limits {
  /** For each statement of a command. It must not depend on the member. */
  readonly command: { readonly rows: number; readonly bytes: number };
  /** For all statements of a query together. */
  readonly query: { readonly rows: number; readonly bytes: number };
  /** Undefined if it follows the election timeout. */
  readonly queryMs: number | undefined;
  readonly slowQueryMs: number;
}

/** Where a program keeps them. The symbol is shared with other copies of the package. */
const LIMITS = Symbol.for('kontiki.sqlite.limits');

/** Throws InvalidArgumentError. */
function limitsFrom(given: SqlLimits): Limits {
  requireOptions('defineSqliteMachine: "limits"', given, TYPES);
  for (const [name, value] of Object.entries(given)) {
    if (value === undefined || (Number.isInteger(value) && value > 0 && value <= LIMIT_MAX))
      continue;
    throw new InvalidArgumentError(
      `defineSqliteMachine: limits.${name} must be a whole number from 1 to ${LIMIT_MAX}`,
    );
  }
  const { rows = DEFAULTS.rows, bytes, queryMs, slowQueryMs = DEFAULTS.slowQueryMs } = given;
  const heapBytes = Math.floor(HEAP_SHARE * getHeapStatistics().heap_size_limit);
  return {
    command: { rows, bytes: bytes ?? DEFAULTS.bytes },
    query: { rows, bytes: bytes ?? Math.min(DEFAULTS.bytes, heapBytes) },
    queryMs,
    slowQueryMs,
  };
}

/** Throws InvalidArgumentError. */
export function withLimits(program: Program, given: SqlLimits = {}): Program {
  return Object.assign(program, { [LIMITS]: limitsFrom(given) });
}

export function limitsOf(program: Program | undefined): Limits {
  return (program as { [LIMITS]?: Limits } | undefined)?.[LIMITS] ?? limitsFrom({});
}

/** A query that is shorter than an election timeout does no harm. */
export function queryMsOf({ queryMs }: Limits, electionTimeoutMs = 0): number {
  return queryMs ?? Math.max(DEFAULTS.queryMs, electionTimeoutMs);
}
