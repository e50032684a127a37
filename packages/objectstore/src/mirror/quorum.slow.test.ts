/** Every way in which two to six drives can fail and return, with the real decisions. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NULL_LOGGER, nodeRuntime } from 'kontiki';
import { SeededRandom } from 'kontiki/testing';
import { Copies } from './copies.js';
import { foundersOf } from './quorum.js';
import { blankStamp, isOfCopy } from './roster.js';
import { decideStartup } from './startup-decision.js';

/** Its clock stands still, so an abandoned announcement often has the highest generation. */
const runtime = {
  timers: nodeRuntime().timers,
  clock: { wallTimeMs: () => 0 },
  random: new SeededRandom(1),
};
// The stacks of the injected errors would take most of the time.
Error.stackTraceLimit = 0;

/** It fails for good after `budget` changes. `last` is the latest write that it has. */
class FakePlace {
  budget = Infinity;
  last = 0;
  drive = { pace: 'prompt' };

  constructor(state) {
    Object.assign(this, state, { device: state.id, path: state.id, budget: Infinity });
  }

  async check() {}

  async change(fields) {
    if (this.budget-- <= 0) throw new Error('EIO');
    Object.assign(this, fields);
  }

  write(stamp) {
    return this.change({ stamp });
  }
}

class Machine {
  constructor({ places, acknowledged = 0, attempts = 0 }) {
    Object.assign(this, { acknowledged, attempts });
    this.places = places.map((one) => new FakePlace(one));
  }

  static async found(drives, parity) {
    const places = Array.from({ length: drives }, (_, n) => ({ id: `${n}` }));
    const machine = new Machine({ places });
    const members = machine.places.slice(0, parity + 1);
    machine.#open(members, machine.places.slice(parity + 1));
    const founders = foundersOf(machine.places);
    await machine.copies.beginEmpty(blankStamp('node'), members, parity + 1, founders);
    return machine;
  }

  #open(members, witnesses, stamp) {
    const deps = { runtime, logger: NULL_LOGGER, named: this.places, onFailure() {} };
    this.copies = new Copies(deps, members, stamp);
    for (const place of witnesses) this.copies.witnesses.add(place);
  }

  /** The drives of the set bits. */
  subset(bits) {
    return this.places.filter((_, n) => bits & (1 << n));
  }

  /** Whether these drives start the node. If they do, no copy may be stale. */
  start(bits) {
    const here = this.subset(bits);
    const found = here.map(({ path, stamp }) => ({ path, stamp, isNamed: true, names: [] }));
    const decision = decideStartup(found, false);
    if (decision.kind !== 'copies') return false;
    const placesOf = (folders) => folders.map(({ path }) => this.places[path]);
    const [members, images] = [placesOf(decision.members), placesOf(decision.images)];
    if (members.some(({ last }) => last < this.acknowledged)) {
      assert.fail(`the drives ${here.map(({ id }) => id)} start without an acknowledged write`);
    }
    const witnesses = here.filter(({ stamp }) => !isOfCopy(stamp));
    this.#open([...members, ...images], witnesses, decision.stamp);
    this.images = images;
    return true;
  }

  async write({ renews = false } = {}) {
    const last = ++this.attempts;
    try {
      for (const place of this.images?.splice(0) ?? []) this.copies.drop(place, new Error('image'));
      if (renews) await this.copies.store();
      await this.copies.change((place) => place.change({ last }));
    } catch (error) {
      assert.match(error.message, /EIO|too few drives/);
      return false;
    }
    this.acknowledged = last;
    return true;
  }

  /** Boots with each set of drives, and writes, so many times in a row. */
  async explore(boots) {
    const all = 2 ** this.places.length - 1;
    assert.ok(this.start(all), 'all drives together do not start');
    for (let bits = 1; bits < all; bits++) {
      if (!this.start(bits) || boots === 0) continue;
      const next = new Machine(this);
      next.start(bits);
      assert.ok(await next.write({ renews: true }), 'a start takes no write');
      await next.explore(boots - 1);
    }
  }
}

/** The ways to give budgets to drives that are alike. A crash is a failure of all. */
function budgetsFor(count, choices = [0, 1, 2, Infinity]) {
  if (count === 0) return [[]];
  return choices.flatMap((one, n) =>
    budgetsFor(count - 1, choices.slice(n)).map((rest) => [one, ...rest]),
  );
}

for (let drives = 2; drives <= 6; drives++) {
  const all = 2 ** drives - 1;
  for (let parity = 1; parity < Math.min(drives, 5); parity++) {
    const name = `${drives} drives with a parity of ${parity}`;

    test(`${name} have one history, whichever fail at whichever step`, async () => {
      for (const ofMembers of budgetsFor(parity + 1)) {
        for (const ofWitnesses of budgetsFor(drives - parity - 1, [0, 1, Infinity])) {
          const budgets = [...ofMembers, ...ofWitnesses];
          const machine = await Machine.found(drives, parity);
          for (const [n, place] of machine.places.entries()) place.budget = budgets[n];
          const isTaken = (await machine.write()) && (await machine.write());
          assert.ok(isTaken || budgets.filter(Number.isFinite).length > parity, `${budgets}`);
          await machine.explore(drives <= 4 ? 2 : 1);
        }
      }
    });

    test(`${name} start from no image of one copy, whichever M are late`, async () => {
      for (const isStopping of [false, true]) {
        const machine = await Machine.found(drives, parity);
        const image = { ...machine.places[0] };
        // Without a stop, the members learn only in the second round that all have had the first.
        for (let round = 0; round < (isStopping ? 1 : 2); round++) {
          assert.ok(await machine.write());
          await machine.copies.recordProgress(isStopping);
        }
        Object.assign(machine.places[0], image);
        for (let bits = 1; bits < all; bits++) {
          if (machine.subset(all - bits).length <= parity) machine.start(bits);
        }
        assert.ok(machine.start(all) && (await machine.write({ renews: true })));
        await machine.explore(1);
      }
    });

    test(`${name} serve as their policy promises`, async () => {
      for (let bits = 1; bits < all; bits++) {
        const machine = await Machine.found(drives, parity);
        const failed = machine.subset(all - bits);
        const left = drives - failed.length;
        const isWithin = failed.length <= parity;
        if (isWithin) assert.equal(new Machine(machine).start(bits), left > parity);
        let isTaken = true;
        for (const place of failed) {
          place.budget = 0;
          isTaken = await machine.write({ renews: true });
        }
        if (isWithin) assert.ok(isTaken && machine.start(bits), 'a recorded failure stops it');
        else if (left <= parity) assert.equal(isTaken, false, `${bits}`);
      }
    });
  }
}
