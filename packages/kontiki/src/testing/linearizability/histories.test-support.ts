import type { AnsweredOperation, ReadGuarantee, UnknownOperation } from './history.js';
import type { KeyValueInput, KeyValueOutput } from './models/key-value.js';
import type { RegisterInput } from './models/register.js';

type Register = AnsweredOperation<RegisterInput<number>, number | undefined>;

/** Shorthands for register operations: value, call time and reply time. */
export function write(value: number, from: number, to: number, logIndex?: number): Register {
  const call = { client: `w${value}`, input: { kind: 'write', value }, invokedMs: from } as const;
  const place = logIndex === undefined ? {} : { logIndex };
  return { ...call, outcome: 'ok', output: undefined, returnedMs: to, ...place };
}

export function read(output: number, from: number, to: number, kind?: ReadGuarantee): Register {
  const guarantee = kind === undefined ? {} : { read: kind };
  const call = { client: 'r', input: { kind: 'read' }, invokedMs: from, ...guarantee } as const;
  return { ...call, outcome: 'ok', output, returnedMs: to };
}

export function lostWrite(value: number, from: number): UnknownOperation<RegisterInput<number>> {
  return { client: 'w', input: { kind: 'write', value }, invokedMs: from, outcome: 'unknown' };
}

export function keyed(
  input: KeyValueInput,
  output: KeyValueOutput,
  from: number,
  to: number,
): AnsweredOperation<KeyValueInput, KeyValueOutput> {
  return { client: 'c', input, invokedMs: from, outcome: 'ok', output, returnedMs: to };
}
