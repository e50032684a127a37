import { checkLinearizability, describeVerdict, keyValueModel } from 'kontiki/testing';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';

/** S3 does not say whether a deleted key existed. */
const MODEL: typeof keyValueModel = {
  ...keyValueModel,
  apply: (state, input) =>
    input.kind === 'delete'
      ? { state: undefined, output: undefined }
      : keyValueModel.apply(state, input),
};

/** The history of every key is linearizable, unless a restore has undone a part of it. */
export function linearizability(run: Run): Observer {
  return {
    atEnd() {
      const { recorder, expiresAtMs, undone } = run.history;
      const history = recorder.history.filter(
        ({ input }) => !expiresAtMs.has(input.key) && !undone.has(input.key),
      );
      const verdict = checkLinearizability(MODEL, history);
      if (verdict.result === 'violation')
        run.fail('linearizability', describeVerdict(MODEL, verdict));
    },
  };
}
