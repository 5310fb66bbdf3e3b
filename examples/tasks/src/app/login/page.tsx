'use client';

import { useState, useSyncExternalStore, type FormEvent } from 'react';
import { authClient, failureOf } from '../../auth-client';

export default function Login() {
  const [problem, setProblem] = useState<string>();
  // Until its script has loaded, the browser would submit the form itself.
  const isReady = useSyncExternalStore(
    () => () => {},
    () => true,
    () => false,
  );

  async function enter(event: FormEvent<HTMLFormElement>) {
    event.preventDefault();
    const form = new FormData(event.currentTarget, (event.nativeEvent as SubmitEvent).submitter);
    const email = form.get('email') as string;
    const password = form.get('password') as string;
    const failure = await failureOf(
      form.has('new')
        ? authClient.signUp.email({ email, password, name: email.split('@')[0] })
        : authClient.signIn.email({ email, password }),
    );
    if (failure === undefined) location.assign('/');
    else setProblem(failure);
  }

  return (
    <form onSubmit={(event) => void enter(event)}>
      <h1>Tasks</h1>
      <input name="email" type="email" aria-label="Email" placeholder="Email" required />
      <input
        name="password"
        type="password"
        aria-label="Password"
        placeholder="Password"
        required
      />
      <button disabled={!isReady}>Log in</button>
      <button disabled={!isReady} name="new">
        Sign up
      </button>
      <p role="alert">{problem}</p>
    </form>
  );
}
