import type { ReactElement } from 'react';
import { useWords } from '../i18n/language.ts';
import { Icon } from '../theme/icon.tsx';

/** Warns that figures for the whole cluster lack some nodes or shards. */
export function MissingNodes({
  nodes,
  shards = [],
}: {
  readonly nodes: readonly number[];
  readonly shards?: readonly string[];
}): ReactElement | null {
  const text = useWords({
    en: { node: 'node', missing: 'These figures are incomplete. No response from' },
    de: { node: 'Knoten', missing: 'Diese Zahlen sind unvollständig. Keine Antwort von' },
  });
  const names = [...nodes.map((id) => `${text.node} ${id}`), ...shards];
  if (names.length === 0) return null;
  return (
    <div className="note-bar" role="status">
      <Icon name="warning" className="warn" />
      <span className="grow wrapped">
        {text.missing} {names.join(', ')}.
      </span>
    </div>
  );
}
