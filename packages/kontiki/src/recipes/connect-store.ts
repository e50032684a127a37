import { type Addresses, type ConnectClientOptions, connectClient } from '../client/connect.js';
import type { RaftClient } from '../client/index.js';
import { RaftProperties } from '../config/raft-properties.js';
import { PROCESS_LOOKUPS } from '../runtime/process-lookups.js';
import { StoreClient, type StoreClientOptions } from './store-client.js';

/** A StoreClient that owns its connection. Close it, or declare it with `await using`. */
export class ConnectedStore extends StoreClient {
  /** The client of the group, for administration. */
  readonly client: RaftClient;

  /** @internal */
  constructor(client: RaftClient, options: StoreClientOptions) {
    super(client, options);
    this.client = client;
  }

  /** Closes the connection. Locks and leases that are still held expire after their TTL. */
  async close(): Promise<void> {
    await this.settled();
    await this.client.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

/**
 * Connects to a store by the address of any member. Rejects with ConnectError if no server answers
 * in time, and with InvalidArgumentError for a malformed address or an unknown option.
 */
export async function connectStore(
  addresses: Addresses,
  options: ConnectClientOptions = {},
): Promise<ConnectedStore> {
  const client = await connectClient(addresses, options);
  const { runtime, properties, options: settings } = options;
  const requestTimeoutMs = RaftProperties.ofBoth(properties, settings, {
    lookups: PROCESS_LOOKUPS,
  }).get('raft.client.rpc.request.timeout');
  return new ConnectedStore(client, { requestTimeoutMs, ...(runtime && { runtime }) });
}
