import type { ReactElement } from 'react';
import { useTopology } from '../server/topology.ts';
import { useWords } from '../i18n/language.ts';

const words = {
  en: { others: 'This page is per node. Other nodes:', node: 'node' },
  de: { others: 'Jeder Knoten führt eigene Aufzeichnungen:', node: 'Knoten' },
};

/**
 * Shows links to the same page on the other nodes. It is used on pages whose data each node records
 * separately.
 */
export function OtherNodes(): ReactElement | null {
  const text = useWords(words);
  const { data } = useTopology();
  const others =
    data?.nodes.filter(({ id, url = '' }) => id !== data.node && /^https?:/.test(url)) ?? [];
  if (others.length === 0) return null;
  return (
    <>
      {text.others}
      {others.map(({ id, url }, at) => (
        <span key={id}>
          {at === 0 ? ' ' : ', '}
          <a href={url + location.pathname}>
            {text.node} {id}
          </a>
        </span>
      ))}
    </>
  );
}
