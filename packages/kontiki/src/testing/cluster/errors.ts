import { KontikiError } from '../../common/errors.js';

/**
 * Two servers of a test's cluster lead in one term.
 *
 * What to do: report it, with the logs: this must never be.
 */
export class MultipleLeadersError extends KontikiError {
  readonly code = 'KONTIKI_MULTIPLE_LEADERS';
  readonly term: number;
  readonly leaders: readonly string[];

  constructor(term: number, leaders: readonly string[]) {
    super(`${leaders.join(' and ')} lead in the same term ${term}`);
    this.term = term;
    this.leaders = leaders;
  }
}

/**
 * What a test says of its cluster is not so; the message says what is.
 *
 * What to do: look whether the test or the code is wrong.
 */
export class ClusterAssertionError extends KontikiError {
  readonly code = 'KONTIKI_CLUSTER_ASSERTION';
}
