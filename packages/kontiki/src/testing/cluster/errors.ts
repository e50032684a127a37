import { KontikiError } from '../../common/errors.js';

/**
 * Two servers of a test cluster are leader in the same term.
 *
 * What to do: report it as a bug, with the logs. This must never happen.
 */
export class MultipleLeadersError extends KontikiError {
  readonly code = 'KONTIKI_MULTIPLE_LEADERS';
  readonly term: number;
  readonly leaders: readonly string[];

  constructor(term: number, leaders: readonly string[]) {
    super(`${leaders.join(' and ')} are leaders in the same term ${term}`);
    this.term = term;
    this.leaders = leaders;
  }
}

/**
 * An assertion about a test cluster failed; the message describes the actual state.
 *
 * What to do: check whether the test or the code is wrong.
 */
export class ClusterAssertionError extends KontikiError {
  readonly code = 'KONTIKI_CLUSTER_ASSERTION';
}
