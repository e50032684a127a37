import type { Machine } from '../machine.js';
import type { Row } from './rows.js';
import type { SystemName } from './system.js';
import type { Figures } from './workloads.js';

/** One workload on one system. It has either figures or an error. */
export interface Measurement {
  readonly workload: string;
  readonly system: SystemName;
  readonly seconds: number;
  readonly figures?: Figures;
  readonly error?: string;
}

/** A run of `compare`, as it is stored. */
export interface CompareResult {
  readonly machine: Machine;
  readonly scale: number;
  /** Product names with versions. */
  readonly titles: Readonly<Record<string, string>>;
  /** For each workload: its load, and how Kontiki's servers were started. */
  readonly workloads: Readonly<Record<string, { description: string; servers: string }>>;
  readonly measurements: readonly Measurement[];
}

/** A row with its figures. A figure is undefined if it could not be measured. */
export interface RowResult extends Row {
  readonly own: number | undefined;
  readonly other: number | undefined;
  /** Kontiki's figure divided by the other system's. */
  readonly ratio: number | undefined;
  /** Why a figure is missing, in one line. */
  readonly problem: string | undefined;
}

export function evaluate(row: Row, { measurements }: CompareResult): RowResult {
  let problem: string | undefined;
  const figureOf = (system: SystemName, workload = row.workload) => {
    const found = measurements.find((m) => m.workload === workload && m.system === system);
    const value = found?.figures?.[row.figure];
    if (value !== undefined && Number.isFinite(value)) return value;
    problem ??= found?.error ?? 'not measured';
    return undefined;
  };
  const own = figureOf('kontiki');
  const other = row.against === undefined ? undefined : figureOf(row.against, row.otherWorkload);
  const ratio = own === undefined || other === undefined ? undefined : own / other;
  return { ...row, own, other, ratio, problem };
}
