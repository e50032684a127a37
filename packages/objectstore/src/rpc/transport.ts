import type { TransportLimits } from 'kontiki';

/** The limits of the control port. A message can hold the block list of the largest key. */
export const CONTROL_LIMITS: TransportLimits = {
  maxInboundMessageBytes: 32 * 1024 * 1024,
  maxOutboundMessageBytes: 32 * 1024 * 1024,
  flowControlWindowBytes: 4 * 1024 * 1024,
  sendBufferBytes: 4 * 1024 * 1024,
  maxHeaderListBytes: 8 * 1024,
  keepaliveTimeMs: 0,
  keepaliveTimeoutMs: 10_000,
  reconnectBackoffMinMs: 50,
  reconnectBackoffMaxMs: 1000,
  connectTimeoutMs: 5000,
};
