/** The audit log of one node: it hands each record to the sinks, and finds the recent ones. */
import { defineMetrics, gauge, type Logger, type MetricRegistries, type Runtime } from 'kontiki';
import { pacer, within } from '../../common/time.js';
import { type Audit, type AuditLine, type AuditRecord, auditLineOf } from '../../model/audit.js';
import {
  type AuditQuery,
  DEFAULT_AUDIT_KINDS,
  DEFAULT_AUDIT_LIMIT,
  matchOf,
  newestFirst,
} from '../../model/audit-query.js';
import { messageOf, StoreError } from '../../model/errors.js';
import { type Finding, finding } from '../../model/findings.js';
import { counted } from '../../model/text.js';
import type { PostJson } from '../../om/index.js';
import type { NodeAudit } from '../../rpc/api/audit-api.js';
import type { ServedCall } from '../../rpc/control/control-server.js';
import type { AuditOptions } from '../config/audit-options.js';
import { eventOfCall } from './control-events.js';
import { RecentLines } from './recent-lines.js';
import { SinkQueue } from './sink-queue.js';
import { checkAuditFile, fileSink, lastLinesOf, outputSink, webhookSink } from './sinks.js';

export const AUDIT_METRICS = defineMetrics({
  application: 'objectstore',
  component: 'audit',
  description: 'The audit log, if it is on. Each sink counts a record by itself',
  metrics: {
    waiting: gauge('Records that wait for a file or a webhook'),
    dropped: gauge('Records that were dropped since the node started'),
  },
});

export interface AuditLogDependencies {
  readonly node: string;
  readonly postJson: PostJson | undefined;
  readonly runtime: Runtime;
  readonly logger: Logger;
  clusterId(): string | undefined;
}

/** How much of the file a search reads, and for how long. */
const MAX_SEARCHED_BYTES = 256 * 1024 * 1024;
const SEARCH_MS = 5000;
/** `status` reports dropped records for this long. */
const REPORT_DROPS_MS = 3_600_000;

type Groups = AsyncIterable<string[]> | Iterable<string[]>;

interface Reach {
  sinceMs: number;
}

export class AuditLog {
  readonly #options: AuditOptions;
  readonly #deps: AuditLogDependencies;
  readonly #file: string | undefined;
  readonly #queues: readonly SinkQueue[];
  readonly #recent = new RecentLines();
  /** A drive that hangs then holds one file thread, however many searches come. */
  #isReadingFile = false;
  readonly #startedMs: number;

  constructor(options: AuditOptions, dependencies: AuditLogDependencies) {
    const { file, webhooks = [] } = options;
    const { postJson, runtime, logger } = dependencies;
    this.#options = options;
    this.#deps = dependencies;
    this.#startedMs = Math.floor(runtime.clock.wallTimeMs());
    this.#file = file === '-' ? undefined : file;
    const sinks = [
      ...(file === undefined ? [] : [file === '-' ? outputSink() : fileSink(file)]),
      ...webhooks.flatMap((one) => (postJson ? webhookSink(one, postJson) : [])),
    ];
    const gapLine = (dropped: number): string => {
      const gap = { name: 'RecordsDropped', statusCode: 503, error: 'RecordsDropped' };
      const tags = { records: `${dropped}` };
      return this.#lineOf({ ...gap, via: 'store', durationMs: 0, tags }).line;
    };
    this.#queues = sinks.map((sink) => new SinkQueue(sink, { runtime, logger, gapLine }));
  }

  /** Rejects if the file cannot be written, so that no node starts without its log. */
  async check(): Promise<void> {
    if (this.#file === undefined) return;
    await checkAuditFile(this.#file).catch((cause) => {
      const next = "Name a file in a folder that the node's user may write to";
      const message = `cannot write the audit log: ${messageOf(cause)}. ${next}`;
      throw new StoreError('InvalidConfiguration', message, { cause });
    });
  }

  readonly record: Audit = (event) => this.add(this.#lineOf(event));

  readonly recordCall = (call: ServedCall): void => {
    const event = eventOfCall(call);
    if (event !== undefined) this.record(event);
  };

  /** For the records that a gateway thread has made. */
  add(entry: AuditLine): void {
    this.#recent.add(entry);
    for (const queue of this.#queues) queue.add(entry.line);
    try {
      this.#options.onRecord?.(JSON.parse(entry.line));
    } catch (error) {
      this.#deps.logger.log('warn', `audit.onRecord has failed: ${messageOf(error)}`, { error });
    }
  }

  async search(query: AuditQuery): Promise<NodeAudit> {
    const { kinds = DEFAULT_AUDIT_KINDS, limit = DEFAULT_AUDIT_LIMIT } = query;
    /** By line, since memory and the file have the same ones. */
    const found = new Map<string, AuditRecord>();
    for (const name of [...kinds, 'failure'] as const)
      await this.#collect(this.#recent.of(name), query, found);
    const gaps = kinds.flatMap((name) => timeOf(this.#recent.firstAfterGap(name)) ?? []);
    const reach = { sinceMs: Math.max(this.#startedMs, ...gaps) };
    const problem = await this.#searchFile(query, found, reach);
    const records = [...found.values()].sort(newestFirst).slice(0, limit);
    return { isOn: true, records, ...reach, ...(problem && { problem }) };
  }

  get findings(): Finding[] {
    const { node, runtime } = this.#deps;
    return this.#queues.flatMap(({ sink, failure, waiting, dropped, droppedAtMs }) => {
      const hasDropped = runtime.clock.nowMs() - droppedAtMs < REPORT_DROPS_MS;
      if (failure === undefined && !hasDropped) return [];
      const counts = `${counted(waiting, 'record')} waiting, and ${dropped} dropped`;
      const what = `The audit log of ${node} has ${counts} for ${sink.name}`;
      const next = failure
        ? `Repair what has failed: ${failure}`
        : 'Check that it keeps up. This finding ends an hour after the last loss';
      return finding('AuditLogBehind', { node, records: dropped }, what, next);
    });
  }

  observe(metrics: MetricRegistries, nodeId: string): void {
    const sum = (name: 'waiting' | 'dropped') => () =>
      this.#queues.reduce((total, queue) => total + queue[name], 0);
    const readers = { waiting: sum('waiting'), dropped: sum('dropped') };
    metrics.acquireSet(AUDIT_METRICS, nodeId).observe(readers, this);
  }

  async close(): Promise<void> {
    await Promise.all(this.#queues.map((queue) => queue.close()));
  }

  #lineOf(event: Parameters<Audit>[0]): AuditLine {
    const { node, runtime, clusterId } = this.#deps;
    const timeMs = runtime.clock.wallTimeMs();
    return auditLineOf(event, { clusterId: clusterId() ?? '', node, timeMs });
  }

  /** Resolves to the reason, if the file's records are missing from `found`. Extends `reach`. */
  async #searchFile(query: AuditQuery, found: Map<string, AuditRecord>, reach: Reach) {
    if (this.#file === undefined) return undefined;
    if (this.#isReadingFile) return 'another search is reading its file, so repeat this one';
    this.#isReadingFile = true;
    const reading = this.#collect(
      reaching(lastLinesOf(this.#file, MAX_SEARCHED_BYTES), reach),
      query,
      found,
    )
      .then(
        () => '',
        (error) => `its file cannot be read: ${messageOf(error)}`,
      )
      .finally(() => {
        this.#isReadingFile = false;
      });
    const late = `its file was searched for only ${SEARCH_MS / 1000} s`;
    return (await within(this.#deps.runtime, SEARCH_MS, reading)) ?? late;
  }

  async #collect(groups: Groups, query: AuditQuery, found: Map<string, AuditRecord>) {
    const { kinds = DEFAULT_AUDIT_KINDS, limit = DEFAULT_AUDIT_LIMIT } = query;
    const pace = pacer(this.#deps.runtime);
    let count = 0;
    for await (const lines of groups) {
      for (const line of lines) {
        const kind = /"kind":"(\w+)"/.exec(line)?.[1];
        const record = kinds.some((one) => one === kind) ? parsed(line) : undefined;
        const match = record && matchOf(record, query);
        if (match) found.set(line, match);
        if (match && ++count >= limit) return;
      }
      await pace();
    }
  }
}

function timeOf(line = ''): number | undefined {
  return Date.parse(parsed(line)?.time ?? '') || undefined;
}

/** Passes on groups of lines, newest first, and notes how far back those that were used reach. */
async function* reaching(groups: Groups, reach: Reach): AsyncGenerator<string[]> {
  for await (const lines of groups) {
    yield lines;
    reach.sinceMs = Math.min(reach.sinceMs, timeOf(lines.findLast(Boolean)) ?? reach.sinceMs);
  }
}

/** A line of the file may be torn, or from another program. */
function parsed(line: string): AuditRecord | undefined {
  try {
    const record = JSON.parse(line);
    return typeof record?.api?.name === 'string' && record.time ? record : undefined;
  } catch {
    return undefined;
  }
}
