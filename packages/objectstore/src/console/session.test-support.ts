import type { AccessKeyOptions } from '../client/admin/admin.js';
import type { EmbeddedStore } from '../node/embedded.js';

type Store = Pick<EmbeddedStore, 'client'> & { node: Pick<EmbeddedStore['node'], 'consoleUrl'> };

/** Sends `fields` as JSON with POST, and otherwise as the query. */
export async function send(
  store: Store,
  session: string,
  route: string,
  fields: object = {},
  content?: Uint8Array,
) {
  const [method = '', path] = route.split(' ');
  const isPost = method === 'POST';
  const query = new URLSearchParams(isPost ? {} : (fields as Record<string, string>));
  const reply = await fetch(`${store.node.consoleUrl}/api/${path}?${query}`, {
    method,
    headers: {
      authorization: `Bearer ${session}`,
      'content-type': isPost ? 'application/json' : 'text/html',
    },
    body: isPost ? JSON.stringify(fields) : (content ?? null),
  });
  return { status: reply.status, json: JSON.parse(await reply.text()) };
}

/** Creates an access key, and logs in to the console with it. */
export async function logIn(store: Store, options: AccessKeyOptions) {
  const key = await store.client.admin.createAccessKey(options);
  const credentials = { id: key.id, secret: key.secret };
  const { session } = (await send(store, '', 'POST session', credentials)).json;
  return { key, ...withSession(store, session) };
}

export function withSession(store: Store, session: string) {
  const call = (route: string, fields?: object, content?: Uint8Array) =>
    send(store, session, route, fields, content);
  const statusOf = async (...args: Parameters<typeof call>) => (await call(...args)).status;
  return { session, call, statusOf };
}

export type ConsoleUser = Awaited<ReturnType<typeof logIn>>;

/** Creates a user with a policy of its own name, and logs in. */
export async function logInAsUser(store: Store, name: string, policy: string) {
  const secret = `secret-of-${name}`;
  await store.client.admin.declare({
    policies: { [name]: JSON.parse(policy) },
    users: [{ name, secret, policies: [name] }],
  });
  return withSession(
    store,
    (await send(store, '', 'POST session', { id: name, secret })).json.session,
  );
}
