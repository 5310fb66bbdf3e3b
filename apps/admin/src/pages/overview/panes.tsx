import { shownName, type CollectionBody } from '@themisdb/protocol';
import type { ReactElement, ReactNode } from 'react';
import { CollectionCount } from '../../components/collection-count.tsx';
import { AqlText } from '../../components/aql-text.tsx';
import { Copyable } from '../../components/copyable.tsx';
import { Icon } from '../../theme/icon.tsx';
import { errorDetail } from '../../i18n/errors.ts';
import { Ring } from '../../components/ring/ring.tsx';
import { Status } from '../../components/status.tsx';
import { collectionIcon } from '../../server/collections.ts';
import { useRunningQueries } from '../../server/running-queries.ts';
import type { NodeBody, TopologyBody } from '../../server/topology.ts';
import { go, pathTo } from '../../routing/address.ts';
import { Link } from '../../routing/link.tsx';
import { useFormat } from '../../i18n/format.ts';
import { useLanguage, useWords } from '../../i18n/language.ts';
import type { Finding } from './findings.ts';
import { words } from './texts.ts';
import { useListTitle } from '../../i18n/list-title.ts';
import { MissingNodes } from '../../components/missing-nodes.tsx';

const shownMax = 8;

interface ListPaneProps {
  readonly title: string;
  readonly count?: number;
  readonly more?: { readonly label: string; readonly page: string };
  readonly children: ReactNode;
}

function ListPane({ title, count = 0, more, children }: ListPaneProps): ReactElement {
  return (
    <section className="pane">
      <div className="ph">
        <h2>{title}</h2>
        {count > 0 && <span className="tag">{count}</span>}
        {more !== undefined && (
          <span className="end">
            <Link href={pathTo([more.page])}>{more.label}</Link>
          </span>
        )}
      </div>
      {children}
    </section>
  );
}

export function Attention({
  findings,
  isKnown,
}: {
  readonly findings: readonly Finding[];
  readonly isKnown: boolean;
}): ReactElement {
  const text = useWords(words);
  const language = useLanguage();
  return (
    <ListPane title={text.attention} count={findings.length}>
      {findings.length === 0 &&
        (isKnown ? (
          <Status state="fine">{text.nothing}</Status>
        ) : (
          <p className="dim">{text.unknown}</p>
        ))}
      <ul className="need">
        {findings.map(({ state, title, meaning, statements }) => (
          <li key={title.en}>
            <Icon
              name={state === 'broken' ? 'broken' : 'warning'}
              className={state === 'broken' ? 'bad' : 'warn'}
            />
            <div className="grow">
              <div className="m">{title[language]}</div>
              <div className="cap wrapped">{meaning[language]}</div>
              {statements && <Copyable text={statements.map((each) => `${each};`).join('\n')} />}
            </div>
          </li>
        ))}
      </ul>
    </ListPane>
  );
}

export function Nodes({ topology }: { readonly topology: TopologyBody | undefined }): ReactElement {
  const text = useWords(words);
  return (
    <ListPane title={text.nodes} more={{ label: text.openNodes, page: 'shards' }}>
      <div className="row wide overview-ring">
        {topology !== undefined && topology.shards.length > 1 && (
          <Ring shards={topology.shards} moves={[]} onChoose={(id) => go(pathTo(['shards', id]))} />
        )}
        <ul className="plain grow">
          {topology?.nodes.slice(0, shownMax).map((node) => (
            <li key={node.id}>
              <Icon name="node" />
              <span className="grow">{node.id}</span>
              <NodeState node={node} />
            </li>
          ))}
        </ul>
      </div>
    </ListPane>
  );
}

function NodeState({ node }: { readonly node: NodeBody }): ReactElement {
  const { up, down, leads } = useWords({
    en: { up: 'up', down: 'unreachable', leads: 'leader' },
    de: { up: 'erreichbar', down: 'antwortet nicht', leads: 'Leader' },
  });
  if (!node.is_reachable) return <Status state="broken">{down}</Status>;
  // Mark the leader only if there is one shard. With several shards, most nodes lead at least one.
  const isLeader = node.role === 'leader' && node.shards?.length === 1;
  return <Status state="fine">{isLeader ? leads : up}</Status>;
}

export function Collections({
  collections,
}: {
  readonly collections: readonly CollectionBody[];
}): ReactElement {
  const text = useWords(words);
  const title = useListTitle(collections);
  const largest = collections.toSorted((a, b) => b.count - a.count).slice(0, shownMax);
  return (
    <ListPane
      title={title}
      count={collections.length}
      more={{ label: text.schema, page: 'schema' }}
    >
      <ul className="plain">
        {largest.map((collection) => (
          <li key={`${collection.namespace}/${collection.name}`}>
            <Icon name={collectionIcon(collection)} />
            <Link
              className="grow cut"
              href={pathTo(['browse', collection.namespace, collection.name])}
            >
              <bdi>{shownName(collection)}</bdi>
            </Link>
            <span className="cap">{text.inNamespace(collection.namespace)}</span>
            <span className="nr">
              <CollectionCount collection={collection} />
            </span>
          </li>
        ))}
      </ul>
    </ListPane>
  );
}

export function Running(): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const language = useLanguage();
  const { data: found, error } = useRunningQueries();
  const data = error === null ? (found?.queries ?? []) : [];
  return (
    <ListPane
      title={text.running}
      count={data.length}
      more={{ label: text.activity, page: 'activity' }}
    >
      <MissingNodes nodes={found?.unreachable ?? []} />
      {data.length === 0 && (found ?? error) !== null && (
        <p className="dim">{error === null ? text.noneRunning : errorDetail(error)[language]}</p>
      )}
      <ul className="plain">
        {data.slice(0, shownMax).map((query) => (
          <li key={`${query.namespace}/${query.id}`}>
            <Icon name="query" />
            <span className="grow cut">
              <AqlText text={query.query} />
            </span>
            <span className="dim nw">{text.since(format.duration(query.runtime_ms))}</span>
          </li>
        ))}
      </ul>
    </ListPane>
  );
}
