/** Opens the outgoing sockets of all transports, so that all share one `AddressBook`. */
import { ADDRCONFIG, promises as dns, type LookupAddress } from 'node:dns';
import { isIP, type LookupFunction, type Socket } from 'node:net';
import { BroadcastChannel } from 'node:worker_threads';
import { AddressBook, type AddressNote } from './address-book.js';

interface Address {
  readonly host: string;
  readonly port: number;
}

let book: AddressBook | undefined;

function openBook(): AddressBook {
  const threads = new BroadcastChannel('kontiki.addresses.v1');
  // Node's own lookup uses these hints.
  const hints = process.platform === 'win32' ? 0 : ADDRCONFIG;
  const opened = new AddressBook({
    lookup: (name) => dns.lookup(name, { all: true, hints }),
    post: (note) => threads.postMessage(note),
    nowMs: () => performance.now(),
  });
  threads.onmessage = (event) => opened.receive((event as { data: AddressNote }).data);
  threads.unref?.();
  return opened;
}

/** Looks a host name up now, so that a later first connection needs no name server. */
export function learnName(host: string): void {
  if (host === 'localhost' || isIP(host) !== 0) return;
  book ??= openBook();
  // The connection that needs the name reports a failure.
  book.resolve(host, () => undefined).catch(() => undefined);
}

/**
 * Calls `connect` with the options for `net.connect` or `tls.connect`. An attempt to reach an
 * address that the name no longer has fails at once, and the next attempt takes the new address.
 */
export function dial<Opened extends Socket>(
  { host, port }: Address,
  connect: (address: Address & { readonly lookup?: LookupFunction }) => Opened,
): Opened {
  if (host === 'localhost') return connect({ host, port });
  const onMoved = (): void => {
    if (socket.connecting) socket.destroy(new Error('the host name has a new address'));
  };
  const lookup: LookupFunction = (name, { all }, done) => {
    book ??= openBook();
    book.resolve(name, onMoved).then(
      (addresses) => {
        const { address, family } = addresses[0] as LookupAddress;
        if (all) done(null, [...addresses]);
        else done(null, address, family);
      },
      (error) => done(error, ''),
    );
  };
  const socket = connect({ host, port, lookup });
  return socket;
}
