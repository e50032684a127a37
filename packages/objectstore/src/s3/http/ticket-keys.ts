import type { Runtime } from 'kontiki';
import type { S3Tls } from './server.js';

const TICKET_KEY_BYTES = 48;

/** Gateways that share a port need the same keys, or a session resumes only where it began. */
export function withTicketKeys(tls: S3Tls, { random }: Runtime): S3Tls {
  // A buffer of its own, because a pooled one would be copied to a thread with its whole pool.
  const ticketKeys = Buffer.alloc(TICKET_KEY_BYTES, random.bytes(TICKET_KEY_BYTES));
  // Node's default for the context comes from `process.argv`, which differs between threads.
  return { ticketKeys, sessionIdContext: 's3', ...tls };
}
