/**
 * While a majority of sound nodes can reach each other, their gateways serve reads and uploads of
 * every size again within a bounded time. A fault that leaves such a majority calls `checkService`.
 */
import type { Run } from '../run.js';
import { FLAT } from '../workload/buckets.js';
import { connect } from '../workload/client.js';
import { S3Endpoint } from '../workload/endpoints.js';
import { FAILED } from '../workload/history.js';
import type { Machine } from '../world/machine.js';

const NAME = 'service';
const BEGINS_AFTER_MS = 3000;
const LASTS_MS = 10_000;
const REQUEST_MS = 10_000;
const PAUSE_MS = 2000;
/** Inline, packed, and a block with a file of its own. */
const SIZES = [500, 20_000, 260 * 1024];

/** About how long a check takes, with the wait for a healthy cluster before it. */
export const SERVICE_CHECK_MS = BEGINS_AFTER_MS + LASTS_MS + 4000;

/** The timeouts of a simulation are far below the default ones, so a request may be repeated. */
async function request(run: Run, what: string, attempt: () => Promise<unknown>): Promise<void> {
  const endMs = run.nowMs + REQUEST_MS;
  while ((await attempt()) === FAILED && run.nowMs < endMs) await run.sleep(100);
  if (run.nowMs >= endMs) run.fail(NAME, `${what} has not succeeded within ${REQUEST_MS} ms`);
}

async function useGateway(run: Run, gateway: S3Endpoint, { host }: Machine): Promise<void> {
  const { history, ledger } = run;
  for (const endMs = run.nowMs + LASTS_MS; run.nowMs < endMs; await run.sleep(PAUSE_MS)) {
    for (const size of SIZES) {
      const key = `${FLAT}/service/${host}/${size}`;
      const what = `of ${size} bytes at the sound node ${host}`;
      await request(run, `an upload ${what}`, () => {
        const { value, bytes } = ledger.newContent([size]);
        const put = () => gateway.put(key, bytes).then(() => undefined);
        return history.call(gateway.name, [{ kind: 'put', key, value }], put);
      });
      await request(run, `a read ${what}`, () =>
        history.get(gateway.name, key, () => gateway.get(key)),
      );
    }
  }
}

/** Call it when the fault begins. */
export async function checkService(run: Run, sound: readonly Machine[]): Promise<void> {
  await run.sleep(BEGINS_AFTER_MS);
  const client = await connect(run, 'checker', undefined, { through: sound });
  if (client === undefined) return run.fail(NAME, 'no sound node replies');
  await Promise.all(sound.map((one) => useGateway(run, new S3Endpoint(run, client, one), one)));
  client.kill();
  run.reach('service beside a faulty node');
}
