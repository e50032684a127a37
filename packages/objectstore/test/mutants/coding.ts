/** Each of these takes out one rule of erasure coding. */
import type { Exception } from './exceptions.js';
import type { Row } from './fixes.js';

export const CODING_ROWS: readonly Row[] = [
  [
    'coding: a block is acknowledged without a piece',
    'rpc/datanode/coded-writes.ts',
    "result.status === 'rejected'",
    'false',
  ],
  [
    'coding: former shards repair no replica',
    'scm/review/copy-plan.ts',
    'layouts.length > 0',
    'false',
  ],
  [
    'coding: replicas fetch nothing from former shards',
    'scm/review/copy-plan.ts',
    'fetchesOf(holders)',
    '[]',
  ],
  [
    'coding: a piece is served for any layout',
    'datanode/read/read-requests.ts',
    'shardPlace !== (shard && placeOf(shard, containerId))',
    'false',
  ],
  [
    'coding: layouts share the holders of an id',
    'scm/review/encodings.ts',
    'withId(inEncoding(holders, set), id)',
    'withId(holders, id)',
  ],
  [
    'coding: a writer sends no parity',
    'rpc/datanode/coded-writes.ts',
    'computePieces(layout, known, wanted, size, into)',
    'into.map((bytes) => bytes.fill(0))',
  ],
  [
    'coding: a build stores data as parity',
    'datanode/rebuild/piece-parts.ts',
    'encode(code, inputs, piece, buffers)',
    'inputs[0]',
  ],
  [
    'coding: replicas go for shards that nobody has read',
    'datanode/repair/trimming.ts',
    '{ limit: PAGE_BLOCKS, verify: true, signal }',
    '{ limit: PAGE_BLOCKS, verify: shardId === undefined, signal }',
  ],
  [
    'coding: a plan counts before all its shards exist',
    'scm/coding/encoding-changes.ts',
    'isWhole(view, serving, planned)',
    'serving.length > 0',
  ],
  [
    'coding: leftovers go without a delay',
    'scm/review/survivors.ts',
    'survivors.holders.some(({ node }) => node.heardAtMs < notBeforeMs)',
    'false',
  ],
  [
    'coding: shards share a disk',
    'datanode/storage/shards.ts',
    'this.#inSet(shard).filter((one) => domainOf(one.disk as Disk) === domainOf(disk)).length',
    '0',
  ],
  [
    'coding: a node takes any number of shards',
    'scm/placement/shard-placement.ts',
    'capacityOf(this.#view, this.#code, node, held) > 0',
    'true',
  ],
  [
    'coding: a form goes for one that lacks its blocks',
    'datanode/repair/trimming.ts',
    'other === undefined || !covers(other, block)',
    'false',
  ],
  [
    'coding: a block that a build adds misses its deletion',
    'datanode/rebuild/rebuild.ts',
    'found === undefined && terms.canReplay',
    'false',
  ],
  [
    'coding: a shard is built from too few others',
    'datanode/rebuild/source-lists.ts',
    'isEnough(heads) || isAllThatIsLeft',
    'true',
  ],
  [
    'coding: too few shards are never rebuilt',
    'scm/review/copy-plan.ts',
    'view.census.unreported.length === 0 && !all.some(isExpected)',
    'false',
  ],
  [
    'coding: a lost block gets no row in a new shard',
    'datanode/rebuild/source-lists.ts',
    'this.#closed.every(lists)',
    'false',
  ],
  [
    'coding: a shard that is away gives way to rows without bytes',
    'datanode/rebuild/rebuild.ts',
    'await lists.hasLostBlock()',
    'false',
  ],
  [
    'coding: a shard has no manifest',
    'datanode/rebuild/rebuild.ts',
    'writeManifest(this.#deps.environment, container, result)',
    'undefined',
  ],
  [
    'coding: a shard stays open across a start',
    'datanode/start/start-plan.ts',
    'shard !== undefined',
    'false',
  ],
  [
    'coding: shards are never compared',
    'scm/review/holders.ts',
    '!sources.some((other) => mayHaveMore(other.report, report))',
    'true',
  ],
  [
    'coding: a build ignores the pieces that its node has kept',
    'datanode/rebuild/block-sources.ts',
    'await this.#orphans.placesOf(localId)',
    'row.shard ? [] : await this.#orphans.placesOf(localId)',
  ],
  [
    'coding: a frozen store retires',
    'scm/review/container-review.ts',
    "kind !== 'retireContainer'",
    'true',
  ],
  [
    'coding: a restored SCM ignores shards',
    'scm/coding/encoding-changes.ts',
    'betterShardSet(holders)',
    'undefined',
  ],
];

const SHARDS = 'datanode/coding/shards.slow.test.ts';
const SCM = 'scm/coding/coding.test.ts';
const GUARDS = 'scm/coding/deletion-guards.test.ts';
const TWO_HISTORIES = 'It needs two histories that give one id to shards of different layouts.';

const LAST_SHARDS = 'datanode/rebuild/last-shards.io.test.ts';

export const CODING_EXCEPTIONS: readonly Exception[] = [
  {
    mutant: 'rule coding: a lost block gets no row',
    reason: 'The audit of a set that was rebuilt from too few shards reports the block as well.',
    test: [LAST_SHARDS, 'the others stay lost'],
  },
  {
    mutant: 'rule coding: a shard that is away',
    reason: 'It needs a lost block, a missing disk, and a free disk on the same node.',
    test: [LAST_SHARDS, 'a shard that is away'],
  },
  {
    mutant: 'guard scm/review/container-review.ts advance: keptAfterOf',
    reason: 'Only with --small-pages does a container have so many deletions.',
    test: [GUARDS, 'its whole log of deletions'],
  },
  {
    mutant: 'rule coding: a form goes for one',
    reason: 'The SCM asks for no retirement while the reports of the forms differ.',
    test: [SHARDS, 'that lacks a block'],
  },
  {
    mutant: 'rule coding: a block that a build adds',
    reason: 'It needs a repair from shards that have not yet applied a deletion, which is rare.',
    test: [SHARDS, 'goes back to the deletions'],
  },
  {
    mutant: 'rule coding: replicas fetch nothing',
    reason: 'It needs a leftover shard with a block that the replicas deleted in a lost history.',
    test: [SCM, 'only a leftover shard lists'],
  },
  {
    mutant: 'rule coding: a piece is served for any',
    reason: TWO_HISTORIES,
    test: [SHARDS, 'assumes another layout'],
  },
  {
    mutant: 'rule coding: layouts share',
    reason: TWO_HISTORIES,
    test: [SCM, 'another layout with the same id'],
  },
];
