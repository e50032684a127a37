/** The entry `site` of a declared file, which has the flags of `site set`. */
import { existsSync } from 'node:fs';
import { badArgument } from 'kontiki/cli';
import { dirname, resolve } from 'kontiki/internal';
import * as v from 'valibot';
import type { Declarations } from '../../client/access/declarations.js';
import type { DeclaredSite } from '../../client/admin/site.js';
import { checkOptions, filledText, flag } from '../../common/options.js';
import { messageOf } from '../../model/errors.js';
import { isUrl } from '../../site/targets/location.js';
import { readDeclarations } from '../text-files.js';
import { type AccessFlags, accessOf, duration, rate } from './site-arguments.js';

interface Entry extends AccessFlags {
  readonly url: string;
  readonly every?: string | number;
  readonly keep?: string | number;
  readonly lock?: boolean;
  readonly rate?: string | number;
  readonly except?: readonly string[];
}

const required = v.pipe(v.string(), v.regex(/\S/, 'not be empty'));
const amount = v.optional(v.union([v.string(), v.number()], 'be an amount with its unit'));
const ENTRY = {
  ...{ url: required, keyFile: required, credentialsFile: filledText, region: filledText },
  ...{ caFile: filledText, allowHttp: flag, every: amount, keep: amount, lock: flag, rate: amount },
  except: v.optional(v.array(required, 'be a list of buckets, such as [cache]')),
};

/** Paths are relative to the file. The key file must exist, since all nodes need the same key. */
function declaredSiteOf(given: unknown, path: string): DeclaredSite {
  checkOptions(`site in ${path}`, given ?? {}, ENTRY);
  const entry = given as Entry;
  const near = (file: string): string => resolve(dirname(path), file);
  const parsed = (name: 'every' | 'keep' | 'rate', parse: (text: string) => number) => {
    try {
      return entry[name] === undefined ? undefined : parse(`${entry[name]}`);
    } catch (error) {
      throw badArgument(`${path}: site.${name} is ${entry[name]}. ${messageOf(error)}`);
    }
  };
  const { url, keyFile, credentialsFile, caFile, lock: isLocked, except } = entry;
  if (!existsSync(near(keyFile))) {
    const next = 'Create it with `openssl rand -base64 32`, and keep it away from this machine too';
    throw badArgument(`${path}: the keyFile ${near(keyFile)} does not exist. ${next}`);
  }
  const flags = {
    ...entry,
    keyFile: near(keyFile),
    ...(credentialsFile && { credentialsFile: near(credentialsFile) }),
    ...(caFile && { caFile: near(caFile) }),
  };
  const [everyMs, keepMs] = [parsed('every', duration), parsed('keep', duration)];
  const settings = { everyMs, keepMs, isLocked, bytesPerSecond: parsed('rate', rate), except };
  return { ...accessOf(isUrl(url) ? url : near(url), flags), ...settings };
}

/** All that a file declares. */
export async function readDeclaredFile(path: string): Promise<Declarations> {
  const declared = await readDeclarations(path);
  if (declared.site === undefined) return declared;
  return { ...declared, site: declaredSiteOf(declared.site, path) };
}
