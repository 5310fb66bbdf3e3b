import type { ButtonHTMLAttributes, ReactElement } from 'react';
import { useAnswer } from '../server/api.ts';
import { currentNamespace } from '../server/namespaces.ts';
import { useWords } from '../words/language.ts';
import { missingRight } from './error-words.ts';
import { useStore } from './store.ts';
import { say } from './toast.tsx';

/** Whether the caller has a permission in the namespace in sight; undefined until the server has told. */
export function useMay(permission: string): boolean | undefined {
  const { data } = useAnswer<{ readonly permissions: readonly string[] }>('/auth/permissions', {
    namespace: useStore(currentNamespace),
    isQuiet: true,
  });
  return data?.permissions.includes(permission);
}

interface GuardedButtonProps extends ButtonHTMLAttributes<HTMLButtonElement> {
  readonly needs: string;
}

/** A button that stays in sight without the permission it needs, and then says which one that is. */
export function GuardedButton({ needs, ...button }: GuardedButtonProps): ReactElement {
  const why = useWords(missingRight(needs));
  if (useMay(needs) !== false) return <button {...button} />;
  return <button {...button} type="button" aria-disabled title={why} onClick={() => say(why)} />;
}
