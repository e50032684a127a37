import { figure } from '../store/markdown.js';
import type { ThreadUsage } from './slow-cores.js';

const SHOWN_THREADS = 4;

export const percent = (part: number): string => `${Math.round(100 * part)} %`;

/** The busiest threads of a machine, and its main thread if that is not among them. */
export function busiestText(threads: readonly ThreadUsage[] = []): string {
  const shown = threads.filter(({ name }, rank) => rank < SHOWN_THREADS || name === 'main');
  const cores = threads.reduce((sum, { busy }) => sum + busy, 0);
  const parts = shown.map(({ name, busy }) => `${name} ${percent(busy)}`);
  return `${parts.join(', ')}; ${figure(cores)} cores`;
}
