import Dialog from '@mui/material/Dialog';
import { useMutation } from '@tanstack/react-query';
import { useState, type FormEvent, type ReactElement } from 'react';
import { Logo } from '../theme/icon.tsx';
import { Copyable } from '../components/copyable.tsx';
import { factsOf } from '../i18n/errors.ts';
import { TextInput } from '../components/inputs.tsx';
import { arcPath, chordPath } from '../lib/arcs.ts';
import { FailureBar } from '../components/states.tsx';
import { caller, signIn } from '../server/session.ts';
import { useWords } from '../i18n/language.ts';
import './sign-in.css';

const words = {
  en: {
    signIn: 'Sign in',
    at: (host: string) => `Connected to ${host}.`,
    ended: 'Your session has ended. Your unsaved input was kept.',
    name: 'Name',
    password: 'Password',
    wrong: 'The name or the password is wrong.',
    certificate: 'Do you have a certificate?',
    certificateHow: 'This command prints a one-time sign-in link that is valid for a minute:',
  },
  de: {
    signIn: 'Anmelden',
    at: (host: string) => `Dies ist ${host}.`,
    ended: 'Die Sitzung ist beendet. Alle Eingaben sind noch da.',
    name: 'Name',
    password: 'Passwort',
    wrong: 'Der Name oder das Passwort ist falsch.',
    certificate: 'Haben Sie ein Zertifikat?',
    certificateHow:
      'Dieser Befehl erzeugt einen Anmeldelink, der einmal und eine Minute lang gilt:',
  },
};

/**
 * The sign-in form. It covers the current page instead of replacing it, so the user's input survives when a
 * session expires.
 */
export function SignIn(): ReactElement {
  const text = useWords(words);
  const known = caller.get()?.user;
  const [name, setName] = useState(known ?? '');
  const [password, setPassword] = useState('');
  const { mutate, error } = useMutation({ mutationFn: () => signIn(name.trim(), password) });
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    mutate();
  };
  return (
    <Dialog open fullScreen transitionDuration={0} aria-labelledby="sign-in">
      <div className="sign-in">
        <form className="stack" onSubmit={submit}>
          <div className="brand">
            <Logo />
            ThemisDB
          </div>
          <div>
            <h1 id="sign-in" className="lead">
              {text.signIn}
            </h1>
            <p className="dim">{known === undefined ? text.at(location.host) : text.ended}</p>
          </div>
          <TextInput
            label={text.name}
            required
            autoComplete="username"
            autoFocus={known === undefined}
            value={name}
            onChange={setName}
          />
          <TextInput
            label={text.password}
            required
            type="password"
            autoComplete="current-password"
            autoFocus={known !== undefined}
            value={password}
            onChange={setPassword}
          />
          {error !== null &&
            (factsOf(error).code === 'UNAUTHENTICATED' ? (
              <p role="alert" className="bad">
                {text.wrong}
              </p>
            ) : (
              <FailureBar error={error} />
            ))}
          <button className="btn main-act">{text.signIn}</button>
          <div>
            <h2>{text.certificate}</h2>
            <p className="cap">{text.certificateHow}</p>
          </div>
          <Copyable text="npx themisdb console" />
        </form>
        <Emblem />
      </div>
    </Dialog>
  );
}

const shades = [2, 4, 2, 3, 2, 2, 1, 3];

/** A decoration that reveals nothing about the cluster to anonymous visitors. */
function Emblem(): ReactElement {
  return (
    <div className="emblem hide-s">
      <svg viewBox="-110 -110 220 220" fill="none" aria-hidden>
        {shades.map((shade, i) => (
          <g key={i}>
            <path
              d={arcPath([i / 8, (i + 1) / 8], 92, 0.004)}
              strokeWidth={16}
              stroke={`var(--t-palette-ramp-${shade})`}
            />
            <path
              d={[2, 3, 4]
                .map((step) => chordPath((i + 0.5) / 8, (i + step + 0.5) / 8, 80))
                .join('')}
              strokeWidth={0.4}
              stroke="var(--t-palette-ramp-3)"
            />
          </g>
        ))}
        <circle r={3} fill="currentColor" />
      </svg>
    </div>
  );
}
