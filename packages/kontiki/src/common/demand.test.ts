import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Demand, type Load, threadsFor } from './demand.js';

const GIB = 1024 ** 3;
const load = (busy: number, connections = 16, requests = 1000): Load => ({
  busy,
  connections,
  requests,
});

/** The number of threads after so many checks in which each has this load. */
function after(demand: Demand, checks: number, each: Load, spareCores = 4): number {
  for (let check = 0; check < checks; check++) {
    demand.observe(Array(Math.max(1, demand.threads)).fill(each), () => spareCores);
  }
  return demand.threads;
}

describe('the demand for threads', () => {
  it('doubles after every three busy checks, up to the most', () => {
    const demand = new Demand(0, 7);
    const counts = [2, 1, 3, 3, 3, 3].map((checks) => after(demand, checks, load(0.9)));
    assert.deepEqual(counts, [0, 1, 2, 4, 7, 7]);
  });

  it('begins with its first step, but never exceeds the idle cores or the connections', () => {
    assert.equal(after(new Demand(0, 9, 5), 3, load(1), 8), 5);
    assert.equal(after(new Demand(0, 9, 5), 3, load(1), 2.5), 3);
    assert.equal(after(new Demand(0, 9, 5), 3, load(1, 2)), 2);
    assert.equal(after(new Demand(4, 9), 3, load(1, 1.5)), 6);
  });

  it('stays at none where a thread would not help', () => {
    assert.equal(after(new Demand(0, 4), 10, load(0.6)), 0, 'light use');
    assert.equal(after(new Demand(0, 4), 10, load(1, 16, 0)), 0, 'other work than requests');
    assert.equal(after(new Demand(0, 4), 10, load(1, 1)), 0, 'one connection');
    assert.equal(after(new Demand(0, 4), 10, load(1), 0.1), 0, 'no idle core');
  });

  it('falls to the least after 120 calm checks', () => {
    const demand = new Demand(1, 8);
    assert.equal(after(demand, 9, load(1)), 8);
    const counts = [119, 1, 500].map((checks) => after(demand, checks, load(0)));
    assert.deepEqual(counts, [8, 1, 1]);
  });

  it('keeps the threads that the busiest of the calm checks needed', () => {
    const demand = new Demand(0, 8, 8);
    after(demand, 3, load(1), 8);
    after(demand, 1, load(0.5 / 8));
    assert.equal(after(demand, 119, load(0)), 3);
    assert.equal(after(demand, 120, load(0)), 0);
  });

  it('counts the calm checks anew after a busy one', () => {
    const demand = new Demand(0, 2, 2);
    after(demand, 3, load(1));
    after(demand, 119, load(0));
    after(demand, 1, load(0.5));
    assert.equal(after(demand, 119, load(0)), 2);
  });

  it('is limited by the cores and the memory', () => {
    const machines = [
      [2.9, 64],
      [3.5, 64],
      [64, 64],
      [8, 0.5],
      [8, 1],
      [8, 2],
    ] as const;
    const counts = machines.map(([cores, gib]) => threadsFor(cores, gib * GIB));
    assert.deepEqual(counts, [0, 3, 16, 0, 1, 5]);
  });
});
