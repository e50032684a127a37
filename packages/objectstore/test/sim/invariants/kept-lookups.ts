import { DatabaseError } from '#src/db/records.js';
import { messageOf } from '#src/model/errors.js';
import type { ControlRequest } from '#src/rpc/control/control-protocol.js';
import type { PeekedQuery } from '#src/rpc/transport.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import type { Machine } from '../world/machine.js';

/**
 * A gateway thread answers a lookup by itself only with what its node's member of the OM would
 * answer at that moment (O-115). Whether that member is far enough is a matter of `freshLookups`.
 */
export function keptLookups(run: Run): Observer {
  const members = new Map<Machine, (request: ControlRequest) => PeekedQuery>();
  const fail = ({ host }: Machine, { args }: ControlRequest, why: string): void =>
    run.fail('kept lookups', `a thread on ${host} answers ${JSON.stringify(args)} ${why}`);
  return {
    onMember(machine, { service }, peek) {
      if (service === 'om') members.set(machine, peek);
    },
    onKeptLookup(machine, request, reply, answered) {
      let peeked: PeekedQuery | undefined;
      try {
        peeked = members.get(machine)?.(request);
      } catch (error) {
        return fail(machine, request, `although ${messageOf(error)}`);
      }
      if (peeked === undefined) return fail(machine, request, 'without a member');
      Promise.resolve(peeked.result).then(
        (result) => {
          const present = JSON.stringify(result);
          if (present === reply) run.reach('kept lookup checked');
          else fail(machine, request, `with ${reply}, and not ${present}`);
        },
        (error) => {
          // The database was usable when this read began.
          if (!(error instanceof DatabaseError))
            fail(machine, request, `although ${messageOf(error)}`);
        },
      );
      answered(peeked.index);
    },
  };
}
