/** Where the time of a write goes at the leader: metrics, and what they are called in results. */
const STAGES = {
  ratis_log_worker_enqueued_time_seconds: 'queuedMs',
  ratis_log_worker_sync_time_seconds: 'syncMs',
  kontiki_group_write_flush_time_seconds: 'flushedMs',
  kontiki_group_write_commit_time_seconds: 'committedMs',
  kontiki_group_write_apply_time_seconds: 'appliedMs',
  ratis_server_client_write_request_seconds: 'answeredMs',
} as const;

type Stage = (typeof STAGES)[keyof typeof STAGES];

/**
 * Means: what an entry waits in the queue of the log, and a batch for the disk. Then of all writes,
 * from the place in the log to the own disk, to a majority, and applied; and from the request to
 * its answer, within the server.
 */
export type StageTimes = Readonly<Partial<Record<Stage, number>>>;

/** Sum of seconds and count of each stage so far, of all groups. */
export type StageTotals = ReadonlyMap<Stage, { readonly seconds: number; readonly count: number }>;

const LINE = /^(\w+)_(sum|count)(?:\{[^}]*\})? (\S+)$/;

/** Reads what a server tells in the text format of Prometheus. */
export function stageTotalsIn(text: string): StageTotals {
  const totals = new Map<Stage, { seconds: number; count: number }>();
  for (const line of text.split('\n')) {
    const [, name = '', part, value] = LINE.exec(line) ?? [];
    const stage = (STAGES as Readonly<Record<string, Stage>>)[name];
    if (stage === undefined) continue;
    const total = totals.get(stage) ?? { seconds: 0, count: 0 };
    if (part === 'sum') total.seconds += Number(value);
    else total.count += Number(value);
    totals.set(stage, total);
  }
  return totals;
}

/** Means of what happened between two readings. */
export function stageTimes(before: StageTotals, after: StageTotals): StageTimes {
  const times: Partial<Record<Stage, number>> = {};
  for (const [stage, { seconds, count }] of after) {
    const earlier = before.get(stage) ?? { seconds: 0, count: 0 };
    if (count === earlier.count) continue;
    times[stage] = ((seconds - earlier.seconds) * 1_000) / (count - earlier.count);
  }
  return times;
}

/** The stages among other figures. */
export function onlyStages(figures: StageTimes): StageTimes {
  const names: readonly string[] = Object.values(STAGES);
  return Object.fromEntries(Object.entries(figures).filter(([name]) => names.includes(name)));
}

/** Asks a server that serves its metrics at an address. */
export async function readStages(address: string): Promise<StageTotals> {
  const response = await fetch(`http://${address}/metrics`);
  return stageTotalsIn(await response.text());
}
