import { discoverMembers } from '../../inspect/discover-members.js';
import type { Surveyor } from '../../inspect/survey.js';
import { loadConfiguration } from '../configuration.js';
import type { ConsoleIo } from '../console-io.js';
import { loggerOf, tlsOf } from '../options.js';
import type { InspectOptions } from './options.js';

/** Opens a surveyor of all members of the group that the command line names. */
export function openSurveyor(options: InspectOptions, io: ConsoleIo): Promise<Surveyor> {
  const logger = loggerOf(options, io);
  const tls = tlsOf(options);
  return discoverMembers({
    peers: options.peers,
    groupId: options.raftGroup,
    timeoutMs: options.timeout * 1000,
    properties: loadConfiguration(options, {}, io, logger),
    logger,
    ...(tls === undefined ? {} : { tls: { default: tls } }),
  });
}
