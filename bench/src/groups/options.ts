import { parseArgs } from 'node:util';
import { parseSetting, wholeNumber } from '../options.js';

/** The options of the groups benchmark. */
export interface GroupsOptions {
  readonly groups: number;
  readonly tls: boolean;
  /** How long the idle servers are watched. */
  readonly seconds: number;
  readonly directory: string | undefined;
  readonly json: string | undefined;
  /** Node flags for the servers, such as `--cpu-prof`. */
  readonly nodeOptions: readonly string[];
  readonly properties: Readonly<Record<string, string>>;
}

/** Throws on an option that is unknown or out of range. */
export function parseGroupsOptions(args: readonly string[]): GroupsOptions {
  const { values, positionals } = parseArgs({
    args: [...args],
    allowPositionals: true,
    options: {
      seconds: { type: 'string' },
      plain: { type: 'boolean', default: false },
      directory: { type: 'string' },
      define: { type: 'string', short: 'D', multiple: true, default: [] },
      'node-option': { type: 'string', multiple: true, default: [] },
      json: { type: 'string' },
    },
  });
  const [groups, ...others] = positionals;
  if (others.length > 0) throw new Error(`${others.join(' ')}: expected a single number of groups`);
  return {
    groups: wholeNumber('groups', groups, 1000, 1),
    tls: !values.plain,
    seconds: wholeNumber('--seconds', values.seconds, 30, 1),
    directory: values.directory,
    json: values.json,
    nodeOptions: values['node-option'],
    properties: Object.fromEntries(values.define.map(parseSetting)),
  };
}
