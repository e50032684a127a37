/**
 * The invariants of a copy at another site. The judge restores each point at the moment when its
 * file becomes durable, and compares it with the client's own record. The files that this restore
 * reads are what the point needs, whatever the store believes.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Runtime } from 'kontiki';
import type { SiteSettings, SiteStatus } from '#src/index.js';
import { messageOf } from '#src/model/errors.js';
import { Copy } from '#src/site/format/copy.js';
import { type Point, parsePoint } from '#src/site/format/names.js';
import { PointRows } from '#src/site/format/point-rows.js';
import { chainOf } from '#src/site/format/points.js';
import { objectsOf } from '#src/site/offline/objects.js';
import type { Target } from '#src/site/targets/target.js';
import type { Run } from '../run.js';
import { BUCKET, type Model, SECRET } from './model.js';
import type { SimTarget } from './target.js';

export const ACCESS = {
  url: 'https://target.invalid/copy',
  key: Buffer.alloc(32, 'copy').toString('base64'),
};
/** The clocks of the simulated machines are this close. */
const SKEW_MS = 5;

interface Judged extends Point {
  readonly durableMs: number;
  readonly needs: ReadonlySet<string>;
  /** The states of the model that it equals. Empty if it lacks an object. */
  readonly states: readonly number[];
}

export class Judge {
  readonly points: Judged[] = [];
  /** The files that a fault has removed from the target. */
  readonly lost = new Set<string>();
  /** A node has failed, so a point may lack an object if it says so. */
  mayLack = false;
  /** The histories whose last point need not stay. */
  readonly ended = new Set<string>();
  /** By history: when the client has left its store for a promoted one. */
  readonly left = new Map<string, number>();
  readonly #run: Run;
  readonly #target: SimTarget;
  readonly #model: Model;
  readonly #runtime: Runtime;
  readonly #settings: Pick<SiteSettings, 'keepMs' | 'isLocked'>;
  #shownState = 0;

  constructor(
    run: Run,
    target: SimTarget,
    model: Model,
    runtime: Runtime,
    settings: Judge['settings'],
  ) {
    this.#run = run;
    this.#target = target;
    this.#model = model;
    this.#runtime = runtime;
    this.#settings = settings;
    target.watch = { onPut: (name) => this.#onPut(name), onDelete: (name) => this.#onDelete(name) };
  }

  get settings(): Pick<SiteSettings, 'keepMs' | 'isLocked'> {
    return this.#settings;
  }

  /** `status` may claim only what a durable point has. */
  checkStatus({ completeMs }: SiteStatus): void {
    const claimed = this.#model.acknowledgedBy((completeMs ?? 0) - SKEW_MS);
    const isBacked = ({ states, needs }: Judged) =>
      states.some((one) => one >= claimed) || [...needs].some((name) => this.lost.has(name));
    if (completeMs === undefined || this.points.some(isBacked)) return;
    this.#run.fail('true status', `it claims the state ${claimed}, which no point has`);
  }

  /** A listing of a standby has the sizes of one point, and of no earlier one than before. */
  checkListing(sizes: ReadonlyMap<string, number>): void {
    const states = this.#model.matching(sizes, (size, { length }) => size === length);
    const isOfPoint = (state: number) => this.points.some((point) => point.states.includes(state));
    const fitting = this.mayLack || this.lost.size > 0 ? states : states.filter(isOfPoint);
    const state = fitting.find((one) => one >= this.#shownState);
    if (state !== undefined) this.#shownState = state;
    else this.#run.fail('standby', `it shows ${fitting.length ? 'an earlier state' : 'no point'}`);
  }

  #onPut(name: string): void {
    if (this.#target.files.get(name)!.bytes.includes(SECRET) || name.includes(SECRET)) {
      this.#run.fail('private', `${name} shows a name or the bytes of an object`);
    }
    const point = parsePoint(name);
    if (point !== undefined) this.#run.spawn(this.#judge(point));
  }

  #onDelete(name: string): void {
    const nowMs = this.#runtime.clock.wallTimeMs();
    for (const point of this.points.filter(({ needs }) => needs.has(name))) {
      const later = this.points.filter(
        (one) => one.history === point.history && one.number > point.number,
      );
      const succeededMs = Math.min(...later.map(({ writtenMs }) => writtenMs));
      const isOver =
        later.length === 0
          ? this.ended.has(point.history)
          : succeededMs + this.#settings.keepMs <= nowMs + SKEW_MS;
      const isListed = name !== point.file && this.#target.files.has(point.file);
      if (!isOver || isListed)
        this.#run.fail('kept', `${name} is deleted, and ${point.file} needs it`);
    }
  }

  async #judge(point: Point): Promise<void> {
    const [run, model] = [this.#run, this.#model];
    const durableMs = this.#runtime.clock.wallTimeMs();
    const needs = new Set<string>();
    let states: number[] = [];
    try {
      const { objects, header } = await this.#restore(point, needs);
      if (objects === undefined && !(header.lacking && this.mayLack)) {
        run.fail('exact', `${point.file} lacks an object without a reason, or without saying so`);
      }
      const leftMs = this.left.get(point.history) ?? Number.POSITIVE_INFINITY;
      const least = model.acknowledgedBy(Math.min(header.timeMs - SKEW_MS, leftMs));
      states = model
        .matching(objects ?? new Map([['', Buffer.alloc(0)]]), (one, bytes) => one.equals(bytes))
        .filter((one) => one >= least && model.states[one]!.beganMs <= point.atMs + SKEW_MS);
      if (objects && states.length === 0) {
        const wanted = model.states[least]!.objects;
        const differs = (key: string) => !isDeepStrictEqual(objects.get(key), wanted.get(key));
        const keys = [...new Set([...objects.keys(), ...wanted.keys()])].filter(differs);
        run.fail('exact', `${point.file} is no state of its time, and differs in ${keys}`);
      }
    } catch (error) {
      const isExcused = [...needs].some((name) => this.lost.has(name));
      if (!isExcused) run.fail('exact', `${point.file} cannot be restored: ${messageOf(error)}`);
    }
    this.points.push({ ...point, durableMs, needs, states });
    run.reach(point.parent === 0 ? 'site: base' : 'site: point');
  }

  /** What the last point needs is locked for `keepMs` after that point was written. */
  checkLocks(): void {
    const point = this.points.at(-1)!;
    for (const name of point.needs) {
      const { lockedUntilMs } = this.#target.files.get(name)!;
      if (lockedUntilMs >= point.durableMs + this.#settings.keepMs) continue;
      this.#run.fail('locked', `${name} can be deleted, and ${point.file} needs it`);
    }
  }

  async #restore(point: Point, needs: Set<string>) {
    const files = new Map(this.#target.files);
    const get: Target['get'] = async (name, _signal, range) => {
      needs.add(name);
      return files.get(name)?.bytes.subarray(range?.start, range?.end);
    };
    const [runtime, signal] = [this.#runtime, new AbortController().signal];
    const copy = await Copy.open({ target: { get } as Target, access: ACCESS, runtime, signal });
    const siblings = [...files.keys(), ...this.lost].flatMap((name) => parsePoint(name) ?? []);
    const chain = chainOf(
      siblings.filter(({ history }) => history === point.history),
      point,
    );
    const rows = await PointRows.open(copy, chain);
    for await (const _ of rows.scan());
    const objects = new Map<string, Buffer>();
    const wanted = { volume: 's3v', bucket: BUCKET, prefix: '' };
    let isLacking = false;
    for await (const { key, bytes } of objectsOf(copy, rows, wanted, runtime.random)) {
      const chunks: Uint8Array[] = [];
      try {
        for await (const chunk of bytes!()) chunks.push(chunk);
      } catch (error) {
        if (!/could not read this object/.test(messageOf(error))) throw error;
        isLacking = true;
      }
      objects.set(key, Buffer.concat(chunks));
    }
    return { objects: isLacking ? undefined : objects, header: rows.header };
  }
}
