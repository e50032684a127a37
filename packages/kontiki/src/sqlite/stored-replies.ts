import { IdTable } from '../common/id-table.js';
import type { Clock } from '../common/runtime.js';
import type { CallId } from '../protocol/ids.js';
import type { StoredReply } from '../statemachine/types.js';
import { bufferOf } from '../typed/codec.js';
import type { Connection, Statement } from './driver.js';

/** In a row, each reply follows its call id (i64), log index (f64) and length (u32), big-endian. */
const HEAD_BYTES = 20;
const ROW_BYTES = 32 * 1024;
const CLIENTS_MAX = 10_000;
/** Each commit deletes this many expired rows more than it has added. */
const EXTRA_DELETIONS = 16;

interface Reply extends StoredReply {
  readonly message: Uint8Array;
}

interface Client {
  readonly id: Buffer;
  /** No higher call id is stored. */
  lastCall: CallId | undefined;
  readonly unwritten: Map<CallId, Reply>;
  unwrittenBytes: number;
}

/**
 * The replies to recent commands, in the transactions that hold their changes. So a retry is
 * recognized after a crash and in a copy, and a start need not read them. A row has many replies of
 * one client, and a new call has a higher id than all of them, so most commands cost no statement.
 *
 * A row lives for its own period and the next. Periods are counted by this member's running time,
 * so neither an outage nor a wrong clock shortens them.
 */
export class StoredReplies {
  readonly #clock: Clock;
  readonly #periodMs: number;
  readonly #sql: Record<'insert' | 'last' | 'find' | 'expire', Statement>;
  readonly #clients = new IdTable<Client>();
  readonly #unwritten = new Set<Client>();
  #period: number;
  #periodEndMs: number;
  #addedRows = 0;

  constructor(connection: Connection, clock: Clock, expiryMs: number) {
    this.#clock = clock;
    this.#periodMs = expiryMs;
    this.#periodEndMs = clock.nowMs() + expiryMs;
    const table = '_kontiki_replies';
    const ofClient = `FROM ${table} WHERE period = ? AND client = ?`;
    this.#period = Number(
      connection.prepare(`SELECT max(period) AS n FROM ${table}`).get()?.['n'] ?? 0,
    );
    this.#sql = {
      insert: connection.prepare(`INSERT INTO ${table} VALUES (?, ?, ?, ?, ?)`),
      last: connection.prepare(`SELECT max(last_call) AS n ${ofClient}`),
      find: connection.prepare(`SELECT replies ${ofClient} AND last_call >= ? AND first_call <= ?`),
      expire: connection.prepare(
        `DELETE FROM ${table} WHERE rowid IN (SELECT rowid FROM ${table} WHERE period < ? LIMIT ?)`,
      ),
    };
  }

  /** Call it within a transaction. */
  add(clientId: Uint8Array, callId: CallId, reply: Reply): void {
    const client = this.#clientOf(clientId);
    client.unwritten.set(callId, reply);
    client.unwrittenBytes += HEAD_BYTES + reply.message.length;
    if (client.lastCall !== undefined && callId > client.lastCall) client.lastCall = callId;
    this.#unwritten.add(client);
    if (client.unwrittenBytes >= ROW_BYTES) this.#write(client);
  }

  find(clientId: Uint8Array, callId: CallId): StoredReply | undefined {
    const client = this.#clientOf(clientId);
    client.lastCall ??= this.#lastCallOf(client);
    if (callId > client.lastCall) return undefined;
    const unwritten = client.unwritten.get(callId);
    if (unwritten !== undefined) return unwritten;
    const call = BigInt(callId);
    for (const row of this.#periods.flatMap((period) =>
      this.#sql.find.all(period, client.id, call, call),
    )) {
      const bytes = bufferOf(row['replies'] as Uint8Array);
      for (let at = 0, end = 0; at < bytes.length; at = end) {
        end = at + HEAD_BYTES + bytes.readUInt32BE(at + 16);
        if (bytes.readBigInt64BE(at) !== call) continue;
        return {
          logIndex: bytes.readDoubleBE(at + 8),
          message: bytes.subarray(at + HEAD_BYTES, end),
        };
      }
    }
    return undefined;
  }

  beforeCommit(): void {
    for (const client of this.#unwritten) this.#write(client);
    if (this.#clock.nowMs() >= this.#periodEndMs) {
      this.#period++;
      this.#periodEndMs = this.#clock.nowMs() + this.#periodMs;
    }
    this.#sql.expire.run(this.#period - 1, this.#addedRows + EXTRA_DELETIONS);
    this.#addedRows = 0;
  }

  get #periods(): number[] {
    return [this.#period, this.#period - 1];
  }

  #clientOf(clientId: Uint8Array): Client {
    const known = this.#clients.get(clientId);
    if (known !== undefined) return known;
    if (this.#clients.size >= CLIENTS_MAX) {
      for (const client of this.#unwritten) this.#write(client);
      this.#clients.clear();
    }
    const client = {
      id: Buffer.alloc(clientId.length, clientId),
      lastCall: undefined,
      unwritten: new Map(),
      unwrittenBytes: 0,
    };
    this.#clients.set(client.id, client);
    return client;
  }

  #lastCallOf({ id, unwritten }: Client): CallId {
    const stored = this.#periods.flatMap(
      (period) => (this.#sql.last.get(period, id)?.['n'] as bigint | null) ?? [],
    );
    let last: CallId = Number.NEGATIVE_INFINITY;
    for (const call of [...stored, ...unwritten.keys()]) if (call > last) last = call;
    return last;
  }

  #write(client: Client): void {
    const bytes = Buffer.allocUnsafe(client.unwrittenBytes);
    let [first, last]: [CallId, CallId] = [Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY];
    let at = 0;
    for (const [callId, { logIndex, message }] of client.unwritten) {
      if (callId < first) first = callId;
      if (callId > last) last = callId;
      at = bytes.writeBigInt64BE(BigInt(callId), at);
      at = bytes.writeUInt32BE(message.length, bytes.writeDoubleBE(logIndex, at));
      bytes.set(message, at);
      at += message.length;
    }
    this.#sql.insert.run(
      this.#period,
      client.id,
      BigInt(last),
      BigInt(first),
      bytes.subarray(0, at),
    );
    this.#addedRows++;
    client.unwritten.clear();
    client.unwrittenBytes = 0;
    this.#unwritten.delete(client);
  }
}
