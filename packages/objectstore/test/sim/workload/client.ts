import { NULL_LOGGER } from 'kontiki';
import type { SimProcess } from 'kontiki/internal/simulator';
import { ClusterClient, discoverCluster } from '#src/client/cluster-client.js';
import { DEFAULT_USER, ObjectStore } from '#src/client/object-store.js';
import { transferSettingsOf } from '#src/client/settings.js';
import type { TransferSettings } from '#src/index.js';
import { isStoreError } from '#src/model/errors.js';
import { Connections } from '#src/rpc/control/connections.js';
import type { ControlRequest } from '#src/rpc/control/control-protocol.js';
import type { Run } from '../run.js';
import { CALL_TIMEOUT_MS, transferSettings } from '../settings.js';
import type { Machine } from '../world/machine.js';
import { runtimeOf } from '../world/platform.js';

/** A process with a client of the cluster. */
export interface Client {
  readonly process: SimProcess;
  readonly cluster: ClusterClient;
  readonly store: ObjectStore;
  /** Ends the process without any cleanup. */
  kill(): void;
}

interface ConnectOptions {
  readonly through?: readonly Machine[];
  /** Default: short timeouts, and a write path that the seed chooses. */
  readonly transfer?: Partial<TransferSettings>;
}

/** Connects through the nodes that the operator knows. Undefined if none of them answers. */
export async function connect(
  run: Run,
  host: string,
  onCall?: (request: ControlRequest) => void,
  { through = run.nodes, transfer }: ConnectOptions = {},
): Promise<Client | undefined> {
  const process = run.world.startProcess(host);
  const kill = (): void => {
    process.end();
    run.world.network.processEnded(process, 5000);
  };
  const plain = runtimeOf(run, process);
  const runtime: typeof plain = {
    ...plain,
    observeCall(request, reply) {
      onCall?.(request);
      plain.observeCall?.(request, reply);
    },
  };
  const connections = new Connections({ tls: undefined, runtime });
  const addresses = through.map(({ address }) => address);
  const found = await discoverCluster(connections, addresses, { timeoutMs: 1000 }).catch(
    (error) => {
      if (!isStoreError(error, 'Unavailable')) throw error;
    },
  );
  if (found === undefined || found.id !== run.clusterId) {
    kill();
    return undefined;
  }
  const cluster = new ClusterClient({
    ...{ cluster: found, connections, tls: undefined, runtime, logger: NULL_LOGGER },
    settings: transferSettingsOf(transfer ?? transferSettings(process.random.chance(40))),
    timeoutMs: transfer?.retryTimeoutMs ?? CALL_TIMEOUT_MS,
  });
  const store = new ObjectStore(cluster, DEFAULT_USER, async () => kill());
  return { process, cluster, store, kill };
}

/** Runs a command of the operator in a process of its own. A refusal or a timeout is the result. */
export async function command<Result>(
  run: Run,
  use: (client: Client) => Promise<Result>,
): Promise<{ result: Result; error?: undefined } | { result?: undefined; error: Error }> {
  const client = await connect(run, 'operator');
  if (client === undefined) return { error: new Error('no node answers') };
  try {
    return { result: await use(client) };
  } catch (error) {
    if (!isStoreError(error)) throw error;
    return { error };
  } finally {
    client.kill();
  }
}
