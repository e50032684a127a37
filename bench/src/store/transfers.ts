/** `upload`, `dfsio` and `keys`. One cluster runs at a time, for all runs with its settings. */
import { withKontiki } from './kontiki-cluster.js';
import { LoadProgram } from './load-program.js';
import { type Failures, step } from './markdown.js';
import type { StoreOptions } from './options.js';
import { DATANODE_COMPOSE, withOzone } from './ozone-cluster.js';
import { printTransfers, summaryOf } from './transfer-report.js';
import { nameOf, planRuns, type Run, Runner, type RunResult, spaceFor } from './transfer-runs.js';
import { flushPageCache, requireFreeSpace } from './workspace.js';

const CONNECTIONS = 'hdds.ratis.raft.grpc.server.log.appender.connections';

function settingsOf({ client, compose, connections }: Run): string[] {
  const sync = `datanode.syncWrites=${client === 'Kontiki'}`;
  return [sync, `${DATANODE_COMPOSE}=${compose}`, `${CONNECTIONS}=${connections}`];
}

export async function runTransfers(options: StoreOptions, failures: Failures): Promise<void> {
  printTransfers(await measureRuns(planRuns(options), options, failures), options);
}

/** The results of those that have succeeded, in their order. Ozone has `options.compose[0]`. */
export async function measureRuns(
  planned: readonly Run[],
  options: StoreOptions,
  failures: Failures,
): Promise<RunResult[]> {
  const results = new Map<Run, RunResult>();
  const clusterOf = (run: Run) => [run.servers, ...settingsOf(run)].join();
  const firsts = planned.filter(
    (run) => run === planned.find((other) => clusterOf(other) === clusterOf(run)),
  );
  for (const first of firsts) {
    const runs = planned.filter((run) => clusterOf(run) === clusterOf(first));
    const measureAll = async (connect: () => Promise<LoadProgram>): Promise<void> => {
      await using client = await connect();
      const runner = new Runner(client, options, () => flushPageCache(options.directory));
      for (const run of runs) {
        const result = await runner.measure(run);
        results.set(run, result);
        step(`${run.benchmark}: ${nameOf(run)}: ${summaryOf(result, options)}`);
      }
    };
    await failures.attempt(`a cluster for ${nameOf(first)}`, () => {
      requireFreeSpace(options.directory, spaceFor(runs, options));
      const { replicas } = options;
      if (first.servers === 'Ozone') {
        return withOzone(options, (ozone) => measureAll(() => LoadProgram.ozone(ozone, replicas)));
      }
      const servesOzone = first.client === 'Ozone';
      return withKontiki(options, { settings: settingsOf(first), servesOzone }, (cluster) =>
        measureAll(() =>
          servesOzone ? LoadProgram.ozone(cluster, replicas) : LoadProgram.kontiki(cluster),
        ),
      );
    });
  }
  return planned.flatMap((run) => results.get(run) ?? []);
}
