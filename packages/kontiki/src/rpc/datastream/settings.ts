import type { Random } from '../../common/runtime.js';
import type { RaftProperties } from '../../config/raft-properties.js';
import { parseRetryPolicy } from '../../protocol/retry/parse.js';
import type { RetryPolicy } from '../../protocol/retry/policy.js';

/** Settings of whoever sends streams: a client, or a server that forwards. */
export interface SenderSettings {
  readonly requestTimeoutMs: number;
  readonly packetBytesMax: number;
  readonly reconnectPolicy: RetryPolicy;
}

/** Throws ConfigurationError. */
export function senderSettingsOf(properties: RaftProperties, random: Random): SenderSettings {
  const policyKey = 'raft.netty.dataStream.client.reconnect.policy';
  return {
    requestTimeoutMs: properties.get('raft.client.data-stream.request.timeout'),
    packetBytesMax: properties.get('kontiki.datastream.packet.size.max'),
    reconnectPolicy: parseRetryPolicy(
      properties.get('raft.netty.dataStream.client.reconnect.policy'),
      policyKey,
      random,
    ),
  };
}
