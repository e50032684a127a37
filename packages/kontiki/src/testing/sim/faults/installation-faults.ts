import type { OtherInstallation } from '../other-installation.js';
import type { SimMember } from '../sim-member.js';
import type { Fault, FaultContext } from './fault.js';

const POLL_US = 20_000;

/** Until a group has agreed on an identity, its members look like those of any other group. */
const hasIdentity = (member: SimMember | undefined): boolean =>
  member?.division?.identity !== undefined;

/**
 * Runs another installation. Once its server with the id of `target` has an identity, the host name
 * of `target` resolves to that server, and that server's peer names resolve to this group.
 */
function cross({ cluster, target }: FaultContext, other: OtherInstallation): (() => void) | false {
  const { network, loop } = cluster.world;
  const namesake = other.members.find(({ id }) => id === target.id);
  if (namesake === undefined) return false;
  const isOurs = (host: string) => hasIdentity(cluster.members.find(({ id }) => id === host));
  const stop = other.run();
  let isOver = false;
  let endRoute = (): void => undefined;
  const beginWhenFormed = (): void => {
    if (isOver) return;
    if (!hasIdentity(namesake)) {
      loop.after(POLL_US, 'turn', undefined, beginWhenFormed);
      return;
    }
    endRoute = network.route((from, name) => {
      if (from === namesake.host) return isOurs(name) ? name : undefined;
      return name === target.id && isOurs(from) ? namesake.host : undefined;
    });
    network.reset(
      (client, server) =>
        other.has(client.host) || (server.host === target.id && isOurs(client.host)),
      5_000,
    );
  };
  beginWhenFormed();
  return () => {
    isOver = true;
    endRoute();
    stop();
  };
}

/** Like `cross`, but `target` is down and the other installation's server takes its place. */
function replace(context: FaultContext, other: OtherInstallation): (() => void) | false {
  const { target } = context;
  const end = target.isUp && cross(context, other);
  if (end === false) return false;
  target.kill();
  return () => {
    end();
    target.start();
  };
}

/** Contact with servers that have the same group id but a different history. */
export const INSTALLATION_FAULTS = {
  otherInstallation: {
    expected:
      'A member of another installation gets an address that this one still uses. Neither ' +
      'follows the other, votes for it, or counts it.',
    begin: (context) => cross(context, context.cluster.otherInstallation()),
  },
  otherDirectory: {
    expected:
      'A member is started with the directory of its twin in another installation. It is ' +
      'refused, and refuses the others, until it has its own directory again.',
    begin: (context) => replace(context, context.cluster.otherInstallation()),
  },
  startedAlone: {
    expected:
      'A member is started on an empty directory with itself as the only peer, and forms a group ' +
      'of its own. The two histories never merge.',
    begin: (context) => replace(context, context.cluster.otherInstallation([context.target.peer])),
  },
} satisfies Record<string, Fault>;
