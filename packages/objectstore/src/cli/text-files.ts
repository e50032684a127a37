/** The small files that commands read: master keys, policies, secrets and declarations. */
import { closeSync, existsSync, openSync, readSync } from 'node:fs';
import { badArgument } from 'kontiki/cli';
import { dirname, resolve } from 'kontiki/internal';
import type { Declarations } from '../client/access/declarations.js';
import { adviceOnPolicyName, KEY_POLICY_NAMES } from '../model/access/named-policies.js';

const MAX_FILE_BYTES = 1024 * 1024;

/** UTF-8, or UTF-16 with a byte order mark, as PowerShell writes it. A pipe works too. */
export function readTextFile(name: string, path: string): string {
  const bytes = Buffer.alloc(MAX_FILE_BYTES + 1);
  let length = 0;
  try {
    const file = openSync(path, 'r');
    try {
      for (let count = 1; count > 0 && length < bytes.length; length += count) {
        count = readSync(file, bytes, length, bytes.length - length, null);
      }
    } finally {
      closeSync(file);
    }
  } catch (error) {
    // What was given in place of a path may be the secret itself.
    const code = (error as NodeJS.ErrnoException).code;
    throw badArgument(
      `cannot read the file of ${name} (${code}): give the path of a readable file`,
    );
  }
  if (length > MAX_FILE_BYTES) throw badArgument(`${path} has more than 1 MiB: name another file`);
  const encoding = { fffe: 'utf-16le', feff: 'utf-16be' }[bytes.toString('hex', 0, 2)] ?? 'utf-8';
  const text = new TextDecoder(encoding).decode(bytes.subarray(0, length));
  if (/[\0\ufffd]/.test(text)) throw badArgument(`${path} is not text in UTF-8: save it as that`);
  return text.replace(/\r\n?/g, '\n');
}

/** A word that is no file was probably meant as the name of a policy. */
export function readPolicyFile(path: string, of: 'key' | 'bucket'): string {
  if (existsSync(path) || !/^[a-z-]{1,16}$/i.test(path)) {
    return readTextFile(of === 'key' ? '--policy' : 'the policy', path);
  }
  const names = of === 'key' ? KEY_POLICY_NAMES.join(', ') : 'download';
  const next = adviceOnPolicyName(path, of) ?? `Give a file of JSON, or ${names}`;
  throw badArgument(`${path} is no file, and no policy has that name. ${next}`);
}

/** The keys of a file or a variable, the current one first. */
export function masterKeysIn(name: string, text: string): string[] {
  const keys = text
    .replace(/(^|\s)#.*/g, '')
    .split(/[\s,]+/)
    .filter(Boolean);
  if (keys.length > 0) return keys;
  throw badArgument(`${name} holds no key. \`openssl rand -base64 32\` makes one`);
}

/**
 * YAML or JSON. A key may have `secretEnv` or `secretFile` for its `secret`, and so may a user,
 * a webhook for its `token`, and a provider for its `clientSecret`.
 */
export async function readDeclarations(path: string): Promise<Declarations> {
  const { parseYaml } = await import('./yaml.js');
  const declared = parseYaml(readTextFile('--declare', path), path) as Record<
    string,
    unknown
  > | null;
  if (declared === null) throw badArgument(`${path} is empty: declare keys, buckets or webhooks`);
  for (const [list, field] of [
    ['keys', 'secret'],
    ['users', 'secret'],
    ['providers', 'clientSecret'],
    ['webhooks', 'token'],
  ] as const) {
    const items = declared[list];
    if (Array.isArray(items)) declared[list] = items.map((item) => withSecret(item, field, path));
  }
  const { providers } = declared;
  for (const provider of Array.isArray(providers) ? providers : []) {
    if (provider?.origin !== undefined)
      throw badArgument(`${path}: a provider has no origin: remove it`);
    for (const field of ['caFile', 'bearerFile', 'jwksFile']) {
      if (typeof provider?.[field] === 'string')
        provider[field] = resolve(dirname(path), provider[field]);
    }
  }
  return declared;
}

function withSecret(item: Record<string, unknown> | null, field: string, path: string): unknown {
  if (typeof item !== 'object' || item === null) return item;
  const { [`${field}Env`]: variable, [`${field}File`]: file, ...rest } = item;
  if ([rest[field], variable, file].filter((one) => one !== undefined).length > 1) {
    throw badArgument(`${path}: give only one of ${field}, ${field}Env and ${field}File`);
  }
  if ([variable, file].some((one) => one !== undefined && (typeof one !== 'string' || !one))) {
    throw badArgument(`${path}: ${field}Env and ${field}File take a name. Write one`);
  }
  if (/^\$\{\w+.*\}$/.test(`${rest[field]}`)) {
    throw badArgument(`${path}: variables are not replaced in a ${field}. Write ${field}Env: NAME`);
  }
  if (file !== undefined) {
    return {
      ...rest,
      [field]: readTextFile(`${field}File`, resolve(dirname(path), `${file}`)).trim(),
    };
  }
  if (variable === undefined) return item;
  const value = process.env[`${variable}`];
  if (value) return { ...rest, [field]: value };
  throw badArgument(`${path} takes a ${field} from the variable ${variable}, which is not set`);
}
