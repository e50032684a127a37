import { useEffect, useState } from 'preact/hooks';
import type { ConsoleInfo } from '../src/api/common.js';
import { bearer, loginNotice, request, toApiError } from './api.js';
import { Name } from './components/basics.js';
import { ProviderButtons } from './sign-in.js';
import { useShared } from './state.js';

export async function logIn(credentials: object): Promise<void> {
  try {
    const { session } = await request<{ session: string }>('POST', 'session', {
      body: credentials,
    });
    loginNotice.set('');
    bearer.set(session);
  } catch (error) {
    loginNotice.set(toApiError(error).message);
  }
}

export async function logOut(): Promise<void> {
  loginNotice.set('');
  await request('DELETE', 'session').catch((error) => {
    const { status, message } = toApiError(error);
    if (status !== 401) loginNotice.set(`Only this browser is logged out. ${message}`);
  });
  bearer.set('');
}

export function Login({ kind }: ConsoleInfo) {
  const notice = useShared(loginNotice);
  const [isBusy, setBusy] = useState(false);
  useEffect(() => {
    document.title = 'Log in · Kontiki';
  }, []);
  const submit = async (form: HTMLFormElement) => {
    setBusy(true);
    await logIn(
      Object.fromEntries(
        [...new FormData(form)].map(([name, value]) => [name, String(value).trim()]),
      ),
    );
    setBusy(false);
  };
  return (
    <main class="login">
      <form
        class="card"
        onSubmit={(event) => {
          event.preventDefault();
          void submit(event.currentTarget);
        }}
      >
        <img src="icon.svg" alt="" width="44" height="44" />
        <h1>{kind === 'raft' ? 'Kontiki console' : 'Kontiki object store'}</h1>
        <p>
          {kind === 'raft'
            ? 'Open the link that the console printed when it started, or paste its token.'
            : 'Log in with an access key. The first start of a node prints one.'}
        </p>
        {kind === 'store' && (
          <label class="field">
            <span>Access key</span>
            <input name="id" required autocomplete="username" spellcheck={false} />
          </label>
        )}
        <label class="field">
          <span>{kind === 'raft' ? 'Token' : 'Secret key'}</span>
          <input
            name={kind === 'raft' ? 'token' : 'secret'}
            type="password"
            required
            autocomplete="current-password"
          />
        </label>
        {notice && (
          <p class="problem" role="alert">
            <Name text={notice} />
          </p>
        )}
        <button type="submit" class="primary" disabled={isBusy}>
          Log in
        </button>
        {kind === 'store' && <ProviderButtons />}
      </form>
    </main>
  );
}
