import type { ReactElement } from 'react';
import { Status } from '../components/status.tsx';
import { copy } from '../components/copy.ts';
import { useStore } from '../lib/store.ts';
import { asCurl, isOnline, lastRequest } from '../server/requests.ts';
import { leaderlessOf, soleLeaderOf } from '../server/leaders.ts';
import { useTopology, type TopologyBody } from '../server/topology.ts';
import { useFormat } from '../i18n/format.ts';
import { useWords } from '../i18n/language.ts';
import { Icon } from '../theme/icon.tsx';

/** A shortcut hint for the status bar, such as `['J K', 'row']`. */
export type KeyHint = readonly [keys: string, does: string];

const words = {
  en: {
    offline: 'This node is not responding. Retrying every few seconds.',
    asking: 'connecting …',
    alone: '1 node, writable',
    up: (up: number, all: number) => `${up} of ${all} nodes up`,
    leads: (id: number) => `node ${id} is the leader`,
    noLeader: 'no leader: writes are unavailable',
    someLed: (without: number) => `shards without a leader: ${without}`,
    copyCurl: 'Copy the last request as curl',
  },
  de: {
    offline: 'Dieser Knoten antwortet nicht. Alle paar Sekunden ein neuer Versuch.',
    asking: 'verbindet …',
    alone: '1 Knoten, schreibbar',
    up: (up: number, all: number) => `${up} von ${all} Knoten erreichbar`,
    leads: (id: number) => `Knoten ${id} ist Leader`,
    noLeader: 'kein Leader: Schreiben nicht möglich',
    someLed: (without: number) => `Shards ohne Leader: ${without}`,
    copyCurl: 'Letzte Anfrage als curl kopieren',
  },
};

export function StatusBar({ keys }: { readonly keys: readonly KeyHint[] }): ReactElement {
  return (
    <footer className="foot">
      <Health />
      <span className="grow" />
      {keys.map(([key, does]) => (
        <span key={key} className="hide-m">
          <kbd>{key}</kbd> {does}
        </span>
      ))}
      <LastRequest />
    </footer>
  );
}

function Health(): ReactElement | null {
  const text = useWords(words);
  const { data, isError } = useTopology();
  if (!useStore(isOnline)) return <Status state="broken">{text.offline}</Status>;
  if (data === undefined) return isError ? null : <Status state="working">{text.asking}</Status>;
  const without = leaderlessOf(data).length;
  if (without > 0) {
    const isWhole = without === data.shards.length;
    return <Status state="broken">{isWhole ? text.noLeader : text.someLed(without)}</Status>;
  }
  if (data.nodes.length === 1) return <Status state="fine">{text.alone}</Status>;
  const up = upCount(data);
  const leader = soleLeaderOf(data);
  return (
    <>
      <Status state={up === data.nodes.length ? 'fine' : 'attention'}>
        {text.up(up, data.nodes.length)}
      </Status>
      {leader !== null && <span>{text.leads(leader)}</span>}
    </>
  );
}

function upCount({ nodes }: TopologyBody): number {
  return nodes.filter((node) => node.is_reachable).length;
}

function LastRequest(): ReactElement | null {
  const text = useWords(words);
  const format = useFormat();
  const last = useStore(lastRequest);
  if (last === undefined) return null;
  return (
    <button
      className="last"
      title={text.copyCurl}
      onClick={() => copy(asCurl(last, location.origin))}
    >
      <Icon name="code" isSmall />
      <span className="mono cut">
        {last.method} {last.path.split('?')[0]}
      </span>
      <span>{format.duration(last.ms)}</span>
    </button>
  );
}
