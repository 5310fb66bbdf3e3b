import { useQuery } from '@tanstack/react-query';
import type { Entity } from '@themisdb/client';
import type { ReactElement } from 'react';
import { clientOf } from '../../server/client.ts';
import { quietHeader } from '../../server/requests.ts';
import { isCluster, useTopology } from '../../server/topology.ts';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { writtenAt } from './edit.ts';
import { words } from './texts.ts';

interface ShardOfKey {
  readonly shard_id: string;
  /** The ring token, as 16 hexadecimal digits. */
  readonly token: string;
}

/** In a cluster, shows a document's ring token, shard and leader. */
export function Place({
  urn,
  namespace,
}: {
  readonly urn: string;
  readonly namespace: string;
}): ReactElement | null {
  const text = useWords(words);
  const { data: topology } = useTopology();
  const { data } = useQuery({
    queryKey: ['place', urn],
    enabled: topology !== undefined && isCluster(topology),
    staleTime: 60_000,
    queryFn: () =>
      clientOf(namespace).request<ShardOfKey>(
        'GET',
        `/v1/shard-for-key?key=${encodeURIComponent(urn)}`,
        {
          headers: { [quietHeader]: '1' },
        },
      ),
  });
  if (data === undefined) return null;
  const shard = topology?.shards.find(({ shard_id }) => shard_id === data.shard_id);
  return (
    <section className="sect">
      <h2>{text.lives}</h2>
      <div className="where">
        <TokenRing token={data.token} />
        <dl className="kv">
          <dt>{text.token}</dt>
          <dd className="mono">{data.token}</dd>
          <dt>{text.shard}</dt>
          <dd className="mono">{data.shard_id}</dd>
          <dt>{text.leader}</dt>
          <dd>{shard?.leader ?? '–'}</dd>
        </dl>
      </div>
    </section>
  );
}

/** Draws the token ring clockwise from the top, with a tick mark at the given token. */
function TokenRing({ token }: { readonly token: string }): ReactElement {
  const share = Number.parseInt(token.slice(0, 8), 16) / 2 ** 32;
  const angle = 2 * Math.PI * share - Math.PI / 2;
  const at = (radius: number): string =>
    `${(50 + radius * Math.cos(angle)).toFixed(2)} ${(50 + radius * Math.sin(angle)).toFixed(2)}`;
  return (
    <svg viewBox="0 0 100 100" width="96" height="96" aria-hidden="true">
      <circle
        cx="50"
        cy="50"
        r="40"
        fill="none"
        strokeWidth="8"
        style={{ stroke: 'var(--t-palette-ramp-3)' }}
      />
      <path
        d={`M${at(31)}L${at(49)}`}
        strokeWidth="3"
        strokeLinecap="round"
        style={{ stroke: 'var(--t-palette-primary-main)' }}
      />
      <text className="ringtxt" x="50" y="50">
        {Math.round(100 * share)} %
      </text>
    </svg>
  );
}

export function Names({ document }: { readonly document: Entity }): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const { _urn, _id, _rev } = document;
  return (
    <section className="sect">
      <h2>{text.names}</h2>
      <dl className="kv">
        <dt>URN</dt>
        <dd className="mono wrapped">{_urn}</dd>
        <dt>_id</dt>
        <dd className="mono wrapped">
          <bdi>{_id}</bdi>
        </dd>
        <dt>_rev</dt>
        <dd>
          <span className="mono">{_rev}</span>{' '}
          <span className="dim">{format.ago(writtenAt(_rev))}</span>
        </dd>
      </dl>
    </section>
  );
}
