/** Single sign-on. The tab keeps what the store has sealed while it visits the provider. */
import type { LoginProvider } from '../src/api/common.js';
import { bearer, loginNotice, request, toApiError, useResource } from './api.js';
import { Name } from './components/basics.js';
import { pageUrl } from './router.js';
import { Shared } from './state.js';

const STORED_AS = 'kontiki-sign-in';

export const isSigningIn = new Shared(false);

const showFailure = (error: unknown): void => loginNotice.set(toApiError(error).message);

async function begin(provider: string): Promise<void> {
  const body = { provider, page: pageUrl() };
  const { url, sealed } = await request<{ url: string; sealed: string }>('POST', 'sign-in', {
    body,
  });
  sessionStorage.setItem(STORED_AS, JSON.stringify({ sealed, place: location.hash }));
  location.assign(url);
}

/** Posts the provider's reply, and takes it out of the address bar. */
export function finishSignIn(): void {
  if (!location.pathname.endsWith('/oauth_callback')) return;
  const query = location.search;
  const { sealed, place = '' } = JSON.parse(sessionStorage.getItem(STORED_AS) ?? '{}');
  sessionStorage.removeItem(STORED_AS);
  history.replaceState(null, '', `./${place}`);
  dispatchEvent(new Event('hashchange'));
  if (sealed === undefined) {
    loginNotice.set('This sign-in began in another tab, or at another address. Sign in again.');
    return;
  }
  isSigningIn.set(true);
  void request<{ session: string }>('POST', 'sign-in/reply', { body: { sealed, query } })
    .then(({ session }) => bearer.set(session), showFailure)
    .then(() => isSigningIn.set(false));
}

export function ProviderButtons() {
  const { data } = useResource<{ items: LoginProvider[] }>('providers');
  return (
    <>
      {data?.items.map(({ name, displayName }) => (
        <button key={name} type="button" onClick={() => void begin(name).catch(showFailure)}>
          <Name text={`Sign in with ${displayName}`} />
        </button>
      ))}
    </>
  );
}
