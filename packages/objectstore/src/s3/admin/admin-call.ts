/** One authenticated call of the admin API: its rights, its arguments and its reply. */
import * as v from 'valibot';
import { AdminAccess } from '../../client/access/admin-access.js';
import { IdentityAdmin } from '../../client/access/identity-admin.js';
import { shown } from '../../model/access/policy-errors.js';
import { textsOf } from '../../model/audit.js';
import { type Caller, callerOf, type OmClient } from '../../rpc/api/om-api.js';
import { commonValuesOf } from '../access.js';
import { readBody } from '../body/transfer.js';
import { accessKeyOf, type Call, type Services } from '../call.js';
import type { Reply } from '../http/reply.js';
import { AdminError } from './errors.js';
import { PayloadCipher } from './payload-cipher.js';

const MAX_ADMIN_BODY_BYTES = 1024 * 1024;

export const jsonReply = (value: unknown): Reply => ({ json: JSON.stringify(value) });

/** As Go writes it: without the milliseconds if they are 0. */
export const timeText = (ms = 0): string => new Date(ms).toISOString().replace('.000Z', 'Z');

export class AdminCall {
  readonly services: Services;
  readonly om: OmClient;
  readonly access: AdminAccess;
  readonly identities: IdentityAdmin;
  /** For commands, which the OM refuses if the key was revoked meanwhile. */
  readonly caller: Caller;
  readonly timeMs: number;
  readonly #call: Call;
  readonly #cipher: PayloadCipher;

  constructor(call: Call) {
    const key = accessKeyOf(call);
    this.services = call.services;
    this.om = call.om;
    this.access = new AdminAccess(key, commonValuesOf(call));
    this.identities = new IdentityAdmin(this.om, this.access);
    this.caller = callerOf(key);
    this.timeMs = call.timeMs;
    this.#call = call;
    this.#cipher = new PayloadCipher(key.sessionSecret ?? key.secret);
  }

  /** The empty text if it is missing. */
  parameter(name: string): string {
    return this.#call.request.query.get(name) ?? '';
  }

  parameters(name: string): string[] {
    return this.#call.request.pairs.flatMap(([one, value]) => (one === name ? [value] : []));
  }

  /** Adds the names from a body to the audit record. */
  note(facts: Readonly<Record<string, string | boolean | readonly string[]>>): void {
    const { notes } = this.#call;
    if (notes) notes.tags = { ...notes.tags, ...textsOf(facts, Object.keys(facts)) };
  }

  /** From the parameter `status`. */
  isDisabling(): boolean {
    const status = this.parameter('status');
    if (status === 'enabled' || status === 'disabled') return status === 'disabled';
    throw new AdminError(
      'InvalidArgument',
      `the status is enabled or disabled, not ${shown(status)}`,
    );
  }

  async readText(): Promise<string> {
    return textOf(await readBody(this.#call, { maxBytes: MAX_ADMIN_BODY_BYTES }));
  }

  async readSecretText(): Promise<string> {
    const body = await readBody(this.#call, { maxBytes: MAX_ADMIN_BODY_BYTES });
    const plain = await this.#cipher.decrypt(body);
    if (plain !== undefined) return textOf(plain);
    throw new AdminError('BadJson', 'encrypt it with the secret key that signs the request');
  }

  async secretReply(value: unknown): Promise<Reply> {
    const plain = Buffer.from(JSON.stringify(value));
    const bytes = await this.#cipher.encrypt(plain, this.services.runtime.random);
    return { headers: ['Content-Type', 'application/octet-stream'], bytes };
  }
}

function textOf(bytes: Buffer): string {
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes);
  } catch {
    throw new AdminError('BadJson', 'it is not UTF-8: save it in that encoding');
  }
}

/** The error quotes no value, since that may be a secret. */
export function parseBody<Schema extends v.GenericSchema>(
  text: string,
  schema: Schema,
): v.InferOutput<Schema> {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    throw new AdminError('BadJson', 'send a JSON object');
  }
  const result = v.safeParse(schema, value, { abortEarly: true });
  if (result.success) return result.output;
  const [issue] = result.issues;
  const what = `expected ${issue.expected ?? issue.type} for ${v.getDotPath(issue) ?? 'the body'}`;
  throw new AdminError('BadJson', what);
}

export const optionalText = v.nullish(v.string(), '');
export const optionalTexts = v.nullish(v.array(v.string()), []);
