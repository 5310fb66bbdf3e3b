import type { CollectionBody } from '@themisdb/protocol';
import { lazy, Suspense, type ReactElement } from 'react';
import { Icon } from '../../theme/icon.tsx';
import { useStore } from '../../lib/store.ts';
import { isOnline } from '../../server/requests.ts';
import { soleLeaderOf } from '../../server/leaders.ts';
import { Page } from '../../shell/page.tsx';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { Figures } from './figures.tsx';
import { Demo, UnfinishedDemo } from './demo-pane.tsx';
import { verdictOf } from './findings.ts';
import { Attention, Collections, Nodes, Running } from './panes.tsx';
import { words } from './texts.ts';
import { isTable } from '../../lib/tables.ts';
import type { Health } from './use-health.ts';

const LoadChart = lazy(async () => ({ default: (await import('./load-chart.tsx')).LoadChart }));

interface HealthSummaryProps {
  /** Undefined if the server has not listed them. */
  readonly collections: readonly CollectionBody[] | undefined;
  readonly health: Health;
}

/** Summarizes the cluster's health in one sentence, with supporting metrics and suggested actions. */
export function HealthSummary({ collections, health }: HealthSummaryProps): ReactElement {
  const text = useWords(words);
  const { topology, findings, isKnown } = health;
  return (
    <Page
      title={text.title}
      keys={[
        ['G', useWords({ en: 'then a letter: go to', de: 'und ein Buchstabe: gehen zu' })],
        ['?', useWords({ en: 'all shortcuts', de: 'alle Tasten' })],
      ]}
    >
      <Verdict health={health} collections={collections} />
      {collections && <UnfinishedDemo collections={collections} />}
      <Figures topology={topology} />
      <div className="panes pair">
        <Attention findings={findings} isKnown={isKnown} />
        <Nodes topology={topology} />
        <Suspense fallback={<div />}>
          <LoadChart />
        </Suspense>
        <Running />
        {collections && <Collections collections={collections} />}
        {collections && <Demo collections={collections} />}
      </div>
    </Page>
  );
}

const looks = {
  fine: ['fine', 'ok'],
  unknown: ['help', 'dim'],
  attention: ['warning', 'warn'],
  broken: ['broken', 'bad'],
} as const;

function Verdict({
  collections,
  health: { topology: data, findings, isKnown },
}: HealthSummaryProps): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const hasResponse = useStore(isOnline);
  const verdict = hasResponse ? verdictOf(isKnown, findings) : 'broken';
  const facts: string[] = [];
  const counted = (count: number, [one, many]: readonly string[]): string =>
    `${format.number(count)} ${count === 1 ? one : many}`;
  const tables = collections?.filter(isTable) ?? [];
  const others = collections?.filter((each) => !isTable(each)) ?? [];
  if (tables.length > 0)
    facts.push(`${counted(tables.length, text.tables)}, ${counted(totalOf(tables), text.rows)}`);
  if (others.length > 0)
    facts.push(
      `${counted(others.length, text.collections)}, ${counted(totalOf(others), text.documents)}`,
    );
  if (data !== undefined) {
    const up = data.nodes.filter((node) => node.is_reachable).length;
    facts.unshift(text.nodesUp(up, data.nodes.length));
    const leader = soleLeaderOf(data);
    if (data.nodes.length > 1 && leader !== null) facts.push(text.leader(leader));
  }
  const needs = text.needs(findings.length);
  const sentences = {
    fine: text.fine,
    unknown: text.unknown,
    attention: needs,
    broken: `${text.broken} ${needs}`,
  };
  const sentence = hasResponse ? sentences[verdict] : text.offline;
  const [icon, color] = looks[verdict];
  return (
    <section className="pane head">
      <div className="row">
        <Icon name={icon} className={`big ${color}`} />
        <h2 className="lead">{sentence}</h2>
      </div>
      <p className="dim">{hasResponse ? facts.join(' · ') : text.offlineWhy}</p>
    </section>
  );
}

/** The rows of a partitioned table are counted in its partitions. */
function totalOf(collections: readonly CollectionBody[]): number {
  return collections.reduce((sum, { count, partitioning }) => sum + (partitioning ? 0 : count), 0);
}
