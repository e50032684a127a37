import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StateMachineException } from '../../protocol/exceptions.js';
import { BaseStateMachine } from '../../statemachine/index.js';
import type { TransactionContext } from '../../statemachine/types.js';
import { bytes, text } from '../recording-state-machine.js';
import { drawScenario } from './scenario.js';
import { simulate } from './simulate.js';
import type { Workload } from './workload.js';

/** Seats that can be booked once; booking a taken seat throws. */
class Seats extends BaseStateMachine {
  protected taken = new Set<string>();

  override applyTransaction({ logData }: TransactionContext): Uint8Array {
    const seat = text(logData);
    if (this.isTaken(seat)) throw new StateMachineException(undefined, 'SeatTaken', seat);
    this.taken.add(seat);
    return bytes('booked');
  }

  override query(message: Uint8Array): Uint8Array {
    return bytes(this.taken.has(text(message)) ? 'taken' : 'free');
  }

  override takeSnapshot(): Promise<number> {
    return this.saveSnapshot(bytes([...this.taken].join()));
  }

  protected override restore(content: Uint8Array): void {
    this.taken = new Set(text(content).split(',').filter(Boolean));
  }

  protected isTaken(seat: string): boolean {
    return this.taken.has(seat);
  }
}

/** Sells one seat only. */
class Stingy extends Seats {
  protected override isTaken(): boolean {
    return this.taken.size > 0;
  }
}

interface Asked {
  readonly kind: 'book' | 'look';
  readonly seat: string;
}

/** The model does not declare read-only operations; `isRead` does. */
function workload(
  Machine: typeof Seats,
  changes: Partial<Workload<boolean, Asked, string>> = {},
): Workload<boolean, Asked, string> {
  return {
    stateMachine: ({ fileSystem }) => new Machine({ fs: fileSystem }),
    model: {
      name: 'seats',
      initial: false,
      partition: ({ seat }) => seat,
      apply: (isTaken, { kind }) => {
        if (kind === 'look') return { state: isTaken, output: isTaken ? 'taken' : 'free' };
        return { state: true, output: isTaken ? 'refused' : 'booked' };
      },
    },
    draw: (random) => ({
      kind: random.chance(50) ? 'book' : 'look',
      seat: String(random.below(50)),
    }),
    isRead: ({ kind }) => kind === 'look',
    encode: ({ seat }) => bytes(seat),
    decode: (message) => text(message),
    refused: () => 'refused',
    ...changes,
  };
}

const run = (seed: number, one: Workload<boolean, Asked, string>) =>
  simulate(drawScenario(seed, 1_000), { workload: one });

test('rejections by the state machine are checked too', async () => {
  for (let seed = 1; seed <= 3; seed++) {
    assert.equal((await run(seed, workload(Seats))).failure, undefined);
  }
  const { failure } = await run(1, workload(Stingy));
  assert.match(failure?.message ?? '', /I-19.*(violation|is impossible)/s);
});

test('a bug in the workload fails the run', async () => {
  const decode = (): string => {
    throw new Error('decode is wrong');
  };
  assert.equal((await run(1, workload(Seats, { decode }))).failure?.message, 'decode is wrong');
});

test('an invalid scenario is rejected', () => {
  const scenario = drawScenario(1, 1_000);
  const [fault] = scenario.faults;
  assert.ok(fault !== undefined);
  for (const [change, message] of [
    [{ faults: [{ ...fault, kind: 'earthquake' }] }, 'there is no fault earthquake'],
    [{ options: { 'raft.nope': 1 } as object }, 'there is no setting raft.nope'],
    [{ servers: 0 }, 'servers is 0, not a whole number of at least 1'],
  ] as const) {
    assert.throws(() => simulate({ ...scenario, ...change }), { message });
  }
  assert.throws(() => drawScenario(Number.NaN), { message: 'NaN is no seed' });
});
