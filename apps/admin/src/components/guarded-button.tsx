import type { ButtonHTMLAttributes, ReactElement } from 'react';
import { useResponse } from '../server/api.ts';
import { currentNamespace } from '../server/namespaces.ts';
import { useWords } from '../i18n/language.ts';
import { missingPermission } from '../i18n/errors.ts';
import { useStore } from '../lib/store.ts';
import { showToast } from './toast.tsx';

/** Whether the user has a permission in the current namespace. Undefined until the server responds. */
export function useHasPermission(permission: string): boolean | undefined {
  const { data } = useResponse<{ readonly permissions: readonly string[] }>('/auth/permissions', {
    namespace: useStore(currentNamespace),
    isQuiet: true,
  });
  return data?.permissions.includes(permission);
}

interface GuardedButtonProps extends ButtonHTMLAttributes<HTMLButtonElement> {
  readonly needs: string;
}

/**
 * A button that requires a permission. If the user lacks the permission, the button is disabled and says
 * which permission is missing. The second click of a double click is ignored.
 */
export function GuardedButton({ needs, ...button }: GuardedButtonProps): ReactElement {
  const why = useWords(missingPermission(needs));
  if (useHasPermission(needs) !== false)
    return <button {...button} onClick={(event) => event.detail < 2 && button.onClick?.(event)} />;
  return (
    <button {...button} type="button" aria-disabled title={why} onClick={() => showToast(why)} />
  );
}
