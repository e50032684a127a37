/** The checks of what the network asks the OM's leader to do with its copy. */
import * as v from 'valibot';
import type { SiteAccess, SiteJob } from '../rpc/api/site-api.js';
import { count, parser } from '../rpc/control/parse.js';

const DAY_MS = 86_400_000;

const text = (most: number) => v.pipe(v.string(), v.minLength(1), v.maxLength(most));
const between = (least: number, most: number, rule: string) =>
  v.optional(
    v.pipe(
      count,
      v.check((value) => value >= least && value <= most, `it must be ${rule}`),
    ),
  );
const matching = (pattern: RegExp, rule: string) =>
  v.pipe(
    v.string(),
    v.check((value) => pattern.test(value), `it must be ${rule}`),
  );

const access = v.object({
  url: text(4096),
  key: text(256),
  credentials: v.optional(
    v.object({
      id: matching(/^[!-~]{1,256}$/, 'printable ASCII without spaces'),
      secret: text(1024),
    }),
  ),
  region: v.optional(matching(/^[\w.-]{1,64}$/, 'a name such as eu-central-1')),
  ca: v.optional(text(1024 * 1024)),
  allowHttp: v.optional(v.boolean()),
});

const settings = v.object({
  everyMs: between(1000, DAY_MS, 'from 1 second to 1 day'),
  keepMs: between(10_000, 3650 * DAY_MS, 'from 10 seconds to 3650 days'),
  isLocked: v.optional(v.boolean()),
  except: v.optional(v.pipe(v.array(text(256)), v.maxLength(100, 'it takes 100 buckets at most'))),
  bytesPerSecond: v.optional(
    v.pipe(
      count,
      v.check((value) => value === 0 || value >= 64 * 1024, 'it must be 0, or 64 KiB or more'),
    ),
  ),
});

const choice = v.pipe(
  v.object({
    atMs: between(0, 2 ** 47, 'a time since 1970'),
    delayMs: between(1000, 3650 * DAY_MS, 'from 1 second to 3650 days'),
    history: v.optional(
      v.pipe(
        v.string(),
        v.regex(/^\d{4}(-[0-9a-f]{12})?$/, 'it must be a name from `site points`'),
      ),
    ),
  }),
  v.check(
    ({ atMs, delayMs }) => atMs === undefined || delayMs === undefined,
    'give either a time or a delay',
  ),
);

const job = v.variant('kind', [
  v.object({
    kind: v.literal('set'),
    access,
    settings,
    takesOver: v.boolean(),
    isDeclared: v.optional(v.boolean()),
  }),
  v.object({ kind: v.literal('follow'), access, choice, discards: v.boolean() }),
  v.object({ kind: v.literal('promote'), detaches: v.boolean(), isAsIs: v.boolean() }),
  v.object({ kind: v.picklist(['sync', 'handOver', 'remove']) }),
]);

export const parseJob = parser<{ token: string; job: SiteJob }>(v.object({ token: text(64), job }));

export const parseProbe = parser<{ access: SiteAccess; file: string }>(
  v.object({
    access,
    file: matching(/^(format|format-spare|probes\/[\w-]{1,64})$/, 'the name of a probe'),
  }),
);
