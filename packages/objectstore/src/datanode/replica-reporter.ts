import type { Heartbeat, HeartbeatReply, ReplicaReport } from '../rpc/api/heartbeat-api.js';
import { packReplicas } from '../rpc/api/packed-replicas.js';

export interface ReportedContainer {
  readonly report: ReplicaReport | undefined;
  readonly row: { readonly state: string };
}

export interface Reported {
  readonly containers: {
    readonly size: number;
    keys(): Iterable<number>;
    get(id: number): ReportedContainer | undefined;
  };
  /** The containers whose reports have changed. */
  readonly changed: Set<number>;
}

export type ReplicaNews = Pick<
  Heartbeat,
  'replicas' | 'isFullReport' | 'page' | 'packed' | 'removedContainerIds'
>;

/** More changes than fit into this many pages are sent as a full report. */
const MAX_CHANGED_PAGES = 8;

/** Decides which replicas each heartbeat reports: the changed ones, all, or a page of all. */
export class ReplicaReporter {
  readonly #reported: Reported;
  readonly #pageSize: number;
  #isFullReportDue = true;
  /** Unknown before the first reply. */
  #takesPages: boolean | undefined;
  #lastReportId = 0;
  #paged: { readonly ids: readonly number[]; index: number } | undefined;
  /** The changes in the heartbeat that is in flight. */
  #sent: readonly number[] = [];

  constructor(reported: Reported, pageSize: number) {
    this.#reported = reported;
    this.#pageSize = pageSize;
  }

  /** The SCM waits for a full report, or for the rest of one. */
  get isUnfinished(): boolean {
    return this.#isFullReportDue || this.#paged !== undefined;
  }

  /** Is followed by `onReply` or `onFailure`. */
  take(): ReplicaNews {
    const { containers, changed } = this.#reported;
    const pageSize = this.#pageSize;
    const isWhole = containers.size <= pageSize || this.#takesPages === false;
    this.#sent = [];
    // No leader knows this process yet, so the reply will say when and how to report.
    if (!isWhole && this.#takesPages === undefined) return this.#newsOf([], []);
    this.#sent = [...changed];
    changed.clear();
    const [removed, present]: [number[], number[]] = [[], []];
    for (const id of this.#sent) (this.#isRemoved(id) ? removed : present).push(id);
    // Writes wait during a full report. The replicas of a failed disk need none, only their ids.
    this.#isFullReportDue ||= present.length > MAX_CHANGED_PAGES * pageSize;
    if (this.#isFullReportDue) {
      this.#paged = undefined;
      this.#takesPages ??= false;
      if (isWhole) return { ...this.#newsOf([...containers.keys()], removed), isFullReport: true };
      this.#sent = removed;
      present.length = 0;
      this.#isFullReportDue = false;
      this.#lastReportId++;
      this.#paged = { ids: [...containers.keys()], index: 0 };
    }
    if (this.#paged === undefined) return this.#newsOf(present, removed);
    const { ids, index } = this.#paged;
    const end = (index + 1) * pageSize;
    const page = { reportId: this.#lastReportId, index, isLast: end >= ids.length };
    const named = new Set([...ids.slice(end - pageSize, end), ...present]);
    const news = this.#newsOf([...named], removed);
    const { packed, others } = packReplicas(news.replicas);
    return { ...news, replicas: others, packed, page };
  }

  /** `isStale`: a leader of an older term has taken reports that the current one needs. */
  onReply({ page }: ReplicaNews, reply: HeartbeatReply, isStale: boolean): void {
    this.#takesPages = reply.takesPages === true;
    // A leader of the first release that knows this node takes a page for mere changes.
    const isMistaken = page !== undefined && !this.#takesPages;
    this.#isFullReportDue = reply.needsFullReport || isStale || isMistaken;
    if (this.#paged === undefined) return;
    if (reply.isPageTaken === true && page?.isLast === false) this.#paged.index++;
    else this.#paged = undefined;
  }

  /** The next heartbeat repeats this one's news, which spares a busy SCM a full report. */
  onFailure(): void {
    for (const id of this.#sent) this.#reported.changed.add(id);
    this.#sent = [];
  }

  #newsOf(ids: readonly number[], removedContainerIds: number[]): ReplicaNews {
    const { containers } = this.#reported;
    return {
      replicas: ids.flatMap((id) => containers.get(id)?.report ?? []),
      isFullReport: false,
      removedContainerIds,
    };
  }

  #isRemoved(id: number): boolean {
    const container = this.#reported.containers.get(id);
    return container?.report === undefined && container?.row.state !== 'copying';
  }
}
