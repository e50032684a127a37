import { test } from 'node:test';
import { policyOf } from '../../model/redundancy.js';
import { plannedSetOf } from '../review/encodings.js';
import {
  assertDecisions,
  BARE,
  CODED,
  CORRUPT,
  DEAD,
  LEAVING,
  type Member,
  type Scene,
  SET,
  STALE,
  shard,
  shards,
  UNREPORTED,
} from '../review/scene.test-support.js';
import { Converter } from './converter.js';
import { changeEncoding } from './encoding-changes.js';

const TO_SHARDS = { cluster: { policy: 'rs-2-1' } } as const;
const FULLER = { blockCount: 2 };

function encodingsOf({ container: { row } }: Scene): string {
  const plan = row.plan === undefined ? '' : ` to ${policyOf(plannedSetOf(row))}`;
  return policyOf(row.layout) + plan + (row.needsAudit ? ', audited' : '');
}

function afterChange(holders: Scene): string {
  changeEncoding(holders.view, holders.view.containers.get(1)!);
  return encodingsOf(holders);
}

test('shards that the row does not name take over if they are all, or have more (O-55c)', () => {
  const mirror = { k: 1, m: 1, firstId: 20 };
  assertDecisions(afterChange, [
    ['rs-2-1, audited', [DEAD, shard(0), shard(1)]],
    ['rs-2-1, audited', [{}, shard(0, FULLER), shard(1, FULLER)]],
    ['rs-2-1, audited', [shard(0)]],
    ['mirror-2, audited', [shard(0), shard(0, {}, mirror)], CODED],
    ['replicas', [DEAD, shard(0)]],
    ['replicas', [STALE, shard(0), shard(1)]],
    ['replicas', [{}, shard(0, FULLER), shard(1)]],
    ['replicas', [{}, FULLER, shard(0, FULLER), shard(1, FULLER)]],
    ['replicas', [shard(0), shard(1), UNREPORTED]],
    ['rs-2-1', [...shards(), shard(0, FULLER, mirror)], CODED],
    ['rs-2-1', [shard(0, {}, { ...SET, firstId: 20 })], CODED],
    ['replicas to rs-2-1', [{}, shard(0, FULLER), shard(1, FULLER)], { ...TO_SHARDS, plan: SET }],
  ]);
});

test('a plan is fulfilled when it is whole and at rest, and dropped when obsolete (O-55a)', () => {
  const plan = { ...TO_SHARDS, plan: SET };
  assertDecisions(afterChange, [
    ['rs-2-1', [{}, ...shards()], plan],
    ['replicas to rs-2-1', [{}, ...shards(CORRUPT)], plan],
    ['replicas to rs-2-1', [{}, ...shards(LEAVING)], plan],
    ['replicas to rs-2-1', [{}, ...shards({ copies: 10 })], plan],
    ['replicas to rs-2-1', [{}, ...shards(), UNREPORTED], plan],
    ['replicas to rs-2-1', [BARE, BARE, BARE], plan],
    ['replicas to rs-2-1', [{}], { plan: SET, cluster: { policy: 'rs-2-1', replicas: 1 } }],
    ['replicas', [{}, {}], plan],
    ['replicas', [{ blockCount: 0 }, BARE, BARE], plan],
    ['replicas', [{}, ...shards()], { plan: SET }],
    ['replicas', [{}, {}, {}, ...shards()], { ...CODED, plan: 'replicas' }],
  ]);
});

test('a conversion starts only from a settled encoding, with space for the new one (O-55)', () => {
  const afterRound = (holders: Scene): string => {
    holders.view.sets.unconverted.add(1);
    new Converter(holders.view).plan();
    return encodingsOf(holders);
  };
  const forced = { ...TO_SHARDS, forced: { commitSequenceIds: [10] } };
  const free = (bytes: number): Member => ({ node: { freeBytes: 32 * 1024 * 1024 + bytes } });
  assertDecisions(afterRound, [
    ['replicas to rs-2-1', [{}, {}, free(50), DEAD], TO_SHARDS],
    ['replicas', [{}, {}, free(49)], TO_SHARDS],
    ['replicas', [{}, {}, {}]],
    ['replicas', [{}, {}, BARE], TO_SHARDS],
    ['replicas', [{}, {}, {}, CORRUPT], TO_SHARDS],
    ['replicas', [{}, {}, { deletionSequence: 1 }], TO_SHARDS],
    ['replicas', [{}, {}, {}, { ...BARE, copies: 1 }], TO_SHARDS],
    ['replicas', [{}, {}, {}, UNREPORTED], TO_SHARDS],
    ['replicas', [{}, {}, {}], { ...TO_SHARDS, state: 'closing' }],
    ['replicas', [{}, {}, {}], { cluster: { policy: 'rs-2-1', isFrozen: true } }],
    ['replicas, audited', [{}, {}, {}], { ...TO_SHARDS, needsAudit: true }],
    ['replicas to rs-2-1', [{}, {}, {}], forced],
    ['replicas', [{}, {}, {}, DEAD], forced],
    ['rs-2-1 to replicas', shards(free(100)), CODED],
    ['rs-2-1', shards(free(99)), CODED],
    ['rs-2-1 to replicas', shards(DEAD), { ...CODED, cluster: { replicas: 2 } }],
    ['rs-2-1', shards(STALE), { ...CODED, cluster: { replicas: 2 } }],
    ['rs-2-1', [...shards(DEAD), BARE], CODED],
    ['rs-2-1', shards(DEAD, DEAD), { ...CODED, cluster: { replicas: 1 } }],
  ]);
});

test('an open container is closed for its conversion when it is idle, or has one replica', () => {
  const stateAfter = (ms: number) => (holders: Scene) => {
    const converter = new Converter(holders.view);
    converter.plan();
    holders.view.nowMs += ms;
    converter.plan();
    return holders.container.row.state;
  };
  const open = { state: 'open', members: 1 } as const;
  const coding = { ...open, ...TO_SHARDS };
  const single = { ...open, cluster: { policy: 'rs-2-1', replicas: 1 } } as const;
  const large = { usedBytes: 64 * 1024 * 1024 };
  assertDecisions(stateAfter(29_999), [['open', [{}], single]]);
  assertDecisions(stateAfter(30_000), [['closing', [{}], single]]);
  assertDecisions(stateAfter(3_599_999), [['open', [large], coding]]);
  assertDecisions(stateAfter(3_600_000), [
    ['closing', [large], coding],
    ['open', [{ usedBytes: large.usedBytes - 1 }], coding],
    ['open', [large], open],
  ]);
});
