/**
 * A point at the target has the rows that the OM had at its entry of the log, and the bytes that
 * the clients wrote. No file is deleted while a point that is still there needs it (O-200, O-204).
 */
import { isDeepStrictEqual } from 'node:util';
import type { Runtime } from 'kontiki';
import type { Database } from '#src/db/database.js';
import { numberKey } from '#src/db/keys.js';
import { APPLIED } from '#src/db/positions.js';
import type { Entry } from '#src/db/types.js';
import { messageOf } from '#src/model/errors.js';
import { blocksIn, EVERY_ROW, isCarried, mapBlocks } from '#src/om/site/carried.js';
import { type CopiedBlock, type PointHeader, piecesOf } from '#src/site/format/contents.js';
import { Copy } from '#src/site/format/copy.js';
import { type Point, parsePoint } from '#src/site/format/names.js';
import { PointRows } from '#src/site/format/point-rows.js';
import { chainOf } from '#src/site/format/points.js';
import type { Target } from '#src/site/targets/target.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import { ACCESS } from '../site/judge.js';
import { targetOf } from '../site/target.js';
import { idOf } from '../workload/ledger.js';
import { runtimeOf } from '../world/platform.js';

// biome-ignore lint/suspicious/noExplicitAny: the rows of all tables
type Rows = Map<string, any>;

const under = (rows: Rows, prefix: string) => [...rows].filter(([key]) => key.startsWith(prefix));
const sum = (numbers: number[]): number => numbers.reduce((all, one) => all + one, 0);

/** What is wrong with a point as a store of its own. That shows most faults of `--except`. */
function contradictionIn(rows: Rows, { counters }: PointHeader): string | undefined {
  const holders = ['k/', 'h/', 'part/', 'saved/'].flatMap((prefix) => under(rows, prefix));
  const held = holders.map(([, row]) => (row.row ?? row).data).filter(Number.isInteger);
  for (const key of new Set([
    ...held.map(numberKey),
    ...under(rows, 'list/').map(([key]) => key.slice(5)),
  ])) {
    const list = rows.get(`list/${key}`);
    const references = held.filter((id) => numberKey(id) === key).length;
    if (list?.references !== references) return `the list ${key} has ${references} holders`;
    const blocks = sum(under(rows, `page/${key}`).map(([, page]) => page.length));
    if (blocks !== list.blocks) return `the list ${key} lacks pages`;
  }
  const inlineBytes = sum(under(rows, 'inline/').map(([, { length }]) => length));
  if (inlineBytes !== (rows.get('inlined/') ?? 0)) return 'the inline bytes are miscounted';
  if (under(rows, 'upload/').length !== counters.multipartUploads) return 'uploads are miscounted';
  const usages = under(rows, 'bucket/').map(([, { id }]) => rows.get(`use/${numberKey(id)}`));
  const bytes = sum(usages.map((usage) => usage?.bytes ?? 0));
  return bytes === (rows.get(`use/${numberKey(0)}`)?.bytes ?? 0) ? undefined : 'its usage is wrong';
}

/** The key of a row in which the two differ. */
function differenceOf(own: Rows, copied: Rows, { settings }: PointHeader): string | undefined {
  const leftOut = under(own, 'bucket/')
    .filter(([, { name }]) => settings.except?.includes(name))
    .map(([, { id }]) => numberKey(id));
  const isCompared = (key: string): boolean =>
    settings.except ? /^(k|h|upload|saved|access|policy)\//.test(key) : key !== 'ring/';
  const isLeftOut = (key: string) => leftOut.some((id) => key.startsWith(id, key.indexOf('/') + 1));
  return [...own.keys(), ...copied.keys()].filter(isCompared).find((key) => {
    const wanted = isLeftOut(key) ? undefined : mapBlocks(key, own.get(key), (block) => block[2]);
    const found = mapBlocks<CopiedBlock>(key, copied.get(key), ([length]) => length);
    return !isDeepStrictEqual(JSON.parse(JSON.stringify([wanted])), [found ?? null]);
  });
}

class Points {
  /** By the index of an entry that has begun a point: the carried rows after that entry. */
  readonly #states = new Map<number, Rows>();
  /** By the file of a point: the files that a restore of it reads. */
  readonly #needs = new Map<string, Set<string>>();
  readonly #run: Run;
  readonly #runtime: Runtime;

  constructor(run: Run) {
    this.#run = run;
    this.#runtime = runtimeOf(run, run.world.startProcess('judge'));
    const { files } = targetOf(run);
    targetOf(run).watch = {
      onPut: (name) => {
        const point = parsePoint(name);
        if (point === undefined) return;
        const fail = (error: unknown) => run.fail('copied points', `${name}: ${messageOf(error)}`);
        run.spawn(this.#judge(point).catch(fail));
      },
      onDelete: (name) => {
        for (const [point, needs] of this.#needs) {
          if (point === name || !needs.has(name) || !files.has(point)) continue;
          run.fail('copied points', `${name} is deleted, and ${point} needs it`);
        }
      },
    };
  }

  /** A member whose drive fails has no state to show, and another member may have it. */
  noteState(database: Database): void {
    const read = database.read(async (view) => {
      const index = view.get(APPLIED, '')?.index ?? -1;
      // After a restore from a backup, the same index can stand for another state.
      this.#states.delete(index);
      const rows: Entry<unknown>[] = await view.scan(EVERY_ROW).take(Number.MAX_SAFE_INTEGER);
      this.#states.set(index, new Map(rows.filter(([key]) => isCarried(key))));
    });
    read.catch(() => this.#run.reach('site: a state that cannot be read'));
  }

  async #judge(point: Point): Promise<void> {
    const run = this.#run;
    const [files, needs] = [new Map(targetOf(run).files), new Set<string>()];
    const get: Target['get'] = async (name, _signal, range) => {
      needs.add(name);
      return files.get(name)?.bytes.subarray(range?.start, range?.end);
    };
    const connection = { target: { get } as Target, access: ACCESS, runtime: this.#runtime };
    const copy = await Copy.open({ ...connection, signal: new AbortController().signal });
    const points = [...files.keys()].flatMap((name) => parsePoint(name) ?? []);
    const siblings = points.filter(({ history }) => history === point.history);
    const opened = await PointRows.open(copy, chainOf(siblings, point));
    const { header } = opened;
    const rows: Rows = new Map();
    for await (const [key, row] of opened.scan()) rows.set(key, row);
    const own = this.#states.get(header.index);
    const differing = own && differenceOf(own, rows, header);
    if (differing) throw new Error(`it differs from the OM in the row ${differing}`);
    const contradiction = contradictionIn(rows, header);
    if (contradiction) throw new Error(contradiction);
    for (const [key, row] of rows) await this.#checkBlocks(copy, header, [key, row], own?.get(key));
    this.#needs.set(point.file, needs);
    run.reach(own ? 'site: point compared with the OM' : 'site: point restored');
    if (header.settings.except) run.reach('site: point without a bucket');
  }

  async #checkBlocks(copy: Copy, header: PointHeader, [key, row]: Entry<unknown>, own: unknown) {
    const { ledger } = this.#run;
    const stored = blocksIn(key, own);
    for (const [at, [length, place]] of blocksIn<CopiedBlock>(key, row).entries()) {
      if (place === 'lacking' && !header.lacking) throw new Error(`it lacks a block of ${key}`);
      if (typeof place === 'string') continue;
      const pieces: Buffer[] = [];
      for (const piece of piecesOf(place)) pieces.push(await copy.readPack(piece));
      const [containerId = -1, localId = -1] = stored[at] ?? [];
      const block = ledger.needed.find((one) => idOf(one) === idOf({ containerId, localId }));
      if (block?.bytes.length !== length || ledger.sharesId(block.value)) continue;
      if (block.bytes.equals(Buffer.concat(pieces).subarray(0, length))) continue;
      throw new Error(`it has other bytes for a block of ${key}`);
    }
  }
}

/** The stories of two sites have a judge of their own. */
export function copiedPoints(run: Run): Observer {
  let points: Points | undefined;
  return {
    onCommand(_machine, service, { method }, database) {
      if (service !== 'om' || method !== 'beginPoint') return undefined;
      points ??= new Points(run);
      return () => points?.noteState(database);
    },
  };
}
